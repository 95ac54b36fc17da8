package analyzer

import (
	"go/token"
	"go/types"
	"reflect"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/generator/vet"
)

// callsAnalyzer checks how clusters are asked for and used, and what is sent to
// nodes: functions, values, and what the functions do there.
var callsAnalyzer = &analysis.Analyzer{
	Name:       "distcalls",
	Doc:        "check the calls of package dist",
	Run:        runCalls,
	Requires:   []*analysis.Analyzer{planAnalyzer, parallelAnalyzer},
	ResultType: reflect.TypeFor[*callsPass](),
}

// A callsPass is one run of callsAnalyzer.
type callsPass struct {
	*source
	findings
	parallel *parallelPass

	nodeFuncs     []*function        // see nodeFunctions
	nodeArgs      map[token.Pos]bool // where they are named to be sent
	accesses      map[*function]*access
	addressedVars map[*types.Var]bool         // see addressed
	lits          map[*types.Var]bool         // see literals
	defs          map[*types.Var][]definition // see definitions
}

func runCalls(pass *analysis.Pass) (any, error) {
	p := pass.ResultOf[planAnalyzer].(*planPass)
	c := &callsPass{source: p.source, accesses: make(map[*function]*access)}
	c.parallel = pass.ResultOf[parallelAnalyzer].(*parallelPass)
	c.checkNodeCalls()
	c.checkNodeFunctions()
	c.checkHandmade()
	if *enabled[vet.OtherProcess] {
		c.checkProcesses()
	}
	c.checkRequireCalls()
	c.checkAwaits()
	c.checkStubs()
	c.checkGroups(p.result.Tests)
	c.traceTests(p.result.Tests)
	return c, nil
}
