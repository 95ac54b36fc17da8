// Package tap records the exchanges of a service with its dependencies, recognizes one of them in a later run,
// and breaks it. It works with any protocol, and best with those that package protocol can split into messages.
// It knows nothing about tests: package exchange drives it.
//
//	Tap        sees the connections of a group, and makes a Recording of each run
//	Script     has the Turns that some recordings have in common
//	Selector   recognizes a Turn by its words, or else by its length
//	Trap       catches the Exchange that a Selector picks, and withholds its request or its reply
//	Gate       delays any of them; package order has one
//
// Filibuster (Meiklejohn et al., SoCC 2021) and Rainmaker (Chen et al., NSDI 2023) also break each call of a
// request. They rely on instrumented clients or on HTTP.
package tap
