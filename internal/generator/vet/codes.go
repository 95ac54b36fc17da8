package vet

import "github.com/distkit/dist/internal/directive"

// A Code names one finding for good: it is the Category of the diagnostic, and
// its heading in docs/reference/findings.md.
type Code string

// Those of the directive's grammar have the names that the parser gives them.
const (
	NearMiss        = Code(directive.NearMiss)
	UnknownWord     = Code(directive.UnknownWord)
	BadValue        = Code(directive.BadValue)
	RepeatedWord    = Code(directive.RepeatedWord)
	MinOverNodes    = Code(directive.MinOverNodes)
	SecondDirective = Code("seconddirective")
	Misplaced       = Code("misplaced")
	Unused          = Code("unused")
	BadIgnore       = Code("badignore")

	Disagree       = Code("disagree")
	LooseBound     = Code("loosebound")
	NoBound        = Code("nobound")
	BadOption      = Code("badoption")
	BadRequirement = Code("badrequirement")
	SharedFault    = Code("sharedfault")
	NoSuchGroup    = Code("nosuchgroup")
	NoSuchNode     = Code("nosuchnode")
	NoSuchPort     = Code("nosuchport")

	BeforeParallel = Code("beforeparallel")
	InFuzz         = Code("infuzz")
	InSynctest     = Code("insynctest")
	OutsideTest    = Code("outsidetest")
	OutsideTrial   = Code("outsidetrial")
	Unawaited      = Code("unawaited")
	OutsideServer  = Code("outsideserver")

	NotPlain     = Code("notplain")
	Unregistered = Code("unregistered")
	LateRegister = Code("lateregister")
	CannotCross  = Code("cannotcross")
	LosesData    = Code("losesdata")
	OtherProcess = Code("otherprocess")
	TestOnNode   = Code("testonnode")
	NotOnNode    = Code("notonnode")
	Handmade     = Code("handmade")

	NoMain         = Code("nomain")
	LateMain       = Code("latemain")
	NoBootstrap    = Code("nobootstrap")
	StaleBootstrap = Code("stalebootstrap")
)
