package exec

// pageLimit stops a read of a collection that turns out to be long. The root does not tell how many bytes a range has.
type pageLimit struct {
	isSet bool
	left  int // bytes
}

// beyondLimit is the panic that stops such a read.
type beyondLimit struct{}

func (c *Collections) countPage(page []byte) {
	l := &c.pageLimit
	if !l.isSet {
		return
	}
	l.left -= len(page)
	if l.left < 0 {
		panic(beyondLimit{})
	}
}

// ReadWithin calls read, and reports whether its pages had at most so many bytes. Otherwise it has stopped read halfway. So read must
// change nothing before it has its answer.
func (c *Collections) ReadWithin(bytes int, read func()) (fits bool) {
	c.pageLimit = pageLimit{isSet: true, left: bytes}
	defer func() {
		c.pageLimit = pageLimit{}
		switch cause := recover(); cause {
		case nil:
		case beyondLimit{}:
			c.workspace = nil // the command has stopped in it
		default:
			panic(cause)
		}
	}()
	read()
	return true
}
