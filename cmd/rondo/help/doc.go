// Package help prints the help of commands, and explains mistakes in a command line.
//
// A command's texts need no layout. Paragraphs are filled to the width of the terminal. An indented line is a command or a row of a
// table, and is broken only if it does not fit.
package help
