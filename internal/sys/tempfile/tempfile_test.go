package tempfile

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func newSpool(t *testing.T, dir string) *Spool {
	t.Helper()
	file, err := Create(dir, "test-")
	if err != nil {
		t.Fatal(err)
	}
	return NewSpool(file)
}

func TestASpoolReturnsItsExtentsAndHasNoName(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newSpool(t, dir)
	defer s.Close()
	extents := map[string]Extent{}
	for _, text := range []string{"a", "", strings.Repeat("long", 100_000), "z"} {
		extents[text] = s.Append([]byte(text))
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	for want, at := range extents {
		got, err := s.Read(at)
		if string(got) != want || err != nil {
			t.Errorf("%+v: %.20q, %v; want %.20q", at, got, err, want)
		}
	}
	names, err := os.ReadDir(dir)
	if len(names) != 0 || err != nil {
		t.Errorf("the directory has %v, %v; want nothing", names, err)
	}
}

func TestFlushReportsAFailedAppend(t *testing.T) {
	t.Parallel()
	s := newSpool(t, t.TempDir())
	s.Close()
	s.Append(make([]byte, 1<<20))
	if err := s.Flush(); !strings.Contains(fmt.Sprint(err), "TMPDIR") {
		t.Errorf("got %v, want advice on TMPDIR", err)
	}
}
