package deploy

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
