package backup

// Names of the saved states that describe the data, and not the node. A store that is merged from several members has only these.
const (
	CatalogState        = "catalog"         // users, ring-wide settings and function libraries
	CatalogMissingState = "catalog-missing" // exists while the node has no usable catalog
	LibrarySetState     = "functions"       // the libraries of versions without a catalog; it begins with a big-endian stamp
	LayoutState         = "layout"          // the databases whose keys are in one slot
)
