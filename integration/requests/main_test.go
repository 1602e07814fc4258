package requests

import (
	"flag"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

var (
	programFlag  = flag.String("program", "", "run the nodes from this `FILE`, such as the program of a release")
	featuresFlag = flag.String("features", "", "turn on the features in this `LIST`, or none, instead of those of the seed")
	everyFlag    = flag.Bool("every", false, "run every trial that -run matches, instead of the seed's share")
	figuresFlag  = flag.Bool("figures", false, "log what each request has cost")
)

func TestMain(m *testing.M) { suite.Main(m) }
