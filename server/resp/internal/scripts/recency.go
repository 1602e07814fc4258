package scripts

import (
	"container/list"

	"github.com/ringraft/ringraft/server/resp/script"
)

// recencyList has scripts in the order of their use. The zero value is empty.
type recencyList struct {
	bySHA map[string]*list.Element
	order list.List // of *script.Script, the most recently used first
	bytes int       // their memory

	sharedWith map[string]audience // by SHA-1, for the scripts that other nodes have got
}

// use returns the script with a SHA-1 in lower case, or nil.
func (l *recencyList) use(sha string) *script.Script {
	e := l.bySHA[sha]
	if e == nil {
		return nil
	}
	l.order.MoveToFront(e)
	return e.Value.(*script.Script)
}

func (l *recencyList) has(sha string) bool { return l.bySHA[sha] != nil }

func (l *recencyList) add(s *script.Script) {
	if l.has(s.SHA) {
		return
	}
	if l.bySHA == nil {
		l.bySHA = map[string]*list.Element{}
		l.sharedWith = map[string]audience{}
	}
	l.bySHA[s.SHA] = l.order.PushFront(s)
	l.bytes += s.Size()
}

func (l *recencyList) remove(sha string) {
	e := l.bySHA[sha]
	if e == nil {
		return
	}
	delete(l.bySHA, sha)
	delete(l.sharedWith, sha)
	l.order.Remove(e)
	l.bytes -= e.Value.(*script.Script).Size()
}

// trim removes the least recently used scripts beyond the limits, but never the last one.
func (l *recencyList) trim(count, bytes int) {
	for l.order.Len() > count || l.bytes > bytes && l.order.Len() > 1 {
		l.remove(l.order.Back().Value.(*script.Script).SHA)
	}
}
