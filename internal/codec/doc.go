// Package codec reads the fields of binary messages and records: big-endian integers, uvarints and byte strings. It is pure.
//
// A Reader keeps its first error and returns zero values from then on, so a decoder reads all of its fields and checks once.
//
// Invariant: a Reader allocates nothing. The slices that it returns point into its input.
//
// The package knows no format. Encoders use the append functions of encoding/binary.
package codec
