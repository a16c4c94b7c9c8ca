package resp

//go:generate go run ../tool/tablegen -server redis-server -out .
