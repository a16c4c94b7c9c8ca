// Package benchreport measures what the page of benchmarks shows, and writes the page: its text is page.txt, a template, and its
// pictures lie in a directory beside it that has the page's name. Other commands write the tables of its later sections; see Table.
package benchreport
