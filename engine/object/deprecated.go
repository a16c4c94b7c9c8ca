package object

// NumTypes is the number of types in release 0.3, with TypeNone.
//
// Deprecated: Use TypeCount, which includes the later types.
const NumTypes Type = 7
