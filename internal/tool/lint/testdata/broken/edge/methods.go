package edge

type tooMany[T any] struct{}

func (tooMany[T]) a()  {}
func (*tooMany[T]) b() {}
func (*tooMany[T]) c() {}

type shrunk struct{}

func (shrunk) a() {}
func (shrunk) b() {}
func (shrunk) c() {}

type atCeiling struct{}

func (atCeiling) a() {}
func (atCeiling) b() {}
func (atCeiling) c() {}
