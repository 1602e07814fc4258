package pagecache

import "testing"

func TestABootIsRecognizedWithoutItsID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 3 { // somebody may set the clock meanwhile
		before := Of(dir)
		before.BootID = "of an earlier container"
		if before.Survives(Of(dir)) == nil {
			return
		}
	}
	t.Errorf("the identity %+v does not survive", Of(dir))
}
