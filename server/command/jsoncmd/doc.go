// Package jsoncmd has the commands on JSON documents.
//
// json_table.go lists the commands. Package datatype/jsonrows has the rows of a document. The tests are in package command.
package jsoncmd
