package op

import "testing"

// TestADeliveryMayBeLongerThanARequest: one pop can take what many pushes have brought.
func TestADeliveryMayBeLongerThanARequest(t *testing.T) {
	t.Parallel()
	long := delivery{back: Element{Key: []byte("k"), Name: []byte("lpush"), Args: make([][]byte, readArguments+1)}}
	if d, ok := decodeDelivery(long.encode()); !ok || len(d.back.Args) != readArguments+1 {
		t.Errorf("decoded: %v, with %d elements", ok, len(d.back.Args))
	}
}
