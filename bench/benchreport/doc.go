// Package benchreport writes measured figures into a Markdown page, such as docs/benchmarks.md. People write the text of the page.
// Each measurement replaces only its own Block, which lies between two comments:
//
//	<!-- begin cluster -->
//	<!-- end cluster -->
//
// Charts are SVG files in a directory that has the page's name. Measure runs the measurements of rondo-bench report.
package benchreport
