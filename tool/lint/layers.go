package lint

import (
	"path"
	"slices"
	"strings"
)

// layers finds a folder named internal below the top level, and the imports of a higher layer. A test file may import any package.
func (r Rules) layers(f source) (found []Finding) {
	if slices.Contains(strings.Split(f.dir(), "/")[1:], "internal") {
		found = append(found, Finding{File: f.name, Rule: "layers", Text: "only the top level has a folder named internal"})
	}
	from := r.layerOf(f.dir())
	for _, spec := range f.ast.Imports {
		dir, own := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), r.Module+"/")
		if to := r.layerOf(dir); own && !f.isTest() && to >= 0 && to < from {
			found = append(found, f.at(spec.Pos(), "layers", "%s is below %s, so it must not import %s", r.Layers[from], r.Layers[to], dir))
		}
	}
	return found
}

// layerOf returns the index of the innermost layer that holds a directory, or -1.
func (r Rules) layerOf(dir string) int {
	for dir != "." && !slices.Contains(r.Layers, dir) {
		dir = path.Dir(dir)
	}
	return slices.Index(r.Layers, dir)
}
