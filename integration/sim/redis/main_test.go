package redis

import (
	"testing"

	"github.com/ringraft/ringraft/internal/testkit/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }
