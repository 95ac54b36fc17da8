// Package order forces an order on the exchanges of two concurrent requests. It treats the requests as two threads on one
// processor: while one runs, the exchanges of the other are held. It knows nothing about tests: package exchange drives it.
//
//	Profile     is what the serial runs have shown: the usual commands, their pace, and the background traffic
//	Order       says which request begins, and at which exchanges the running one is preempted
//	Scheduler   carries an Order out, and also switches when the running request waits for a lock
//	Trace       is what has happened, and yields the orders with one more preemption
//	Locks       are the confirmed waits, and rule out the orders that would only repeat one
//	Pair        is an order that ends by releasing two writes together
//
// Orders come from traces and not from a fixed list, because a request may take another path once it sees the other's writes.
// This is the iterative context bounding of CHESS (Musuvathi and Qadeer, PLDI 2007), with exchanges for synchronization.
package order
