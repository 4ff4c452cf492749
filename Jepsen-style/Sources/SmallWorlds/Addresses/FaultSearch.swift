/// A small world of production state machines whose only choices are its faults.
protocol TimedModel {
  associatedtype Fault

  /// The faults that can begin now.
  var faults: [Fault] { get }
  mutating func inject(_ fault: Fault)
  /// Runs until the next time at which a fault can begin, and checks the invariants on the way.
  mutating func advance() throws(ModelCheckViolation)
  /// Lets all faults end, and checks that the world recovers.
  mutating func settle() throws(ModelCheckViolation)
}

/// Explores every execution of the address protocols with a bounded number of faults: each
/// combination of faults, in each order, at each combination of times.
///
/// These protocols depend on time, so hardly two executions share a state. Bounding the faults
/// instead of the depth lets every execution run until it must have recovered.
package struct FaultSearch {
  package enum Subject: String, CaseIterable, Sendable { case subleases, pins, elections }

  package private(set) var executions = 0
  package private(set) var broken: ModelCheckViolation?
  /// The world and the faults that lead to `broken`.
  package private(set) var trace: [String] = []

  /// - Parameter slots: the number of times at which a fault can begin.
  package init(_ subject: Subject, faults: Int, slots: Int) {
    do throws(ModelCheckViolation) {
      for drift in [ModelClock.slow, .fast] where subject != .elections {
        trace = ["the leader's clock is \(drift)"]
        try explore(SubleaseModel(leader: drift, isPinned: subject == .pins), faults, 0..<slots)
      }
      for hosts in [2, 3] where subject == .elections {
        for hasQuorum in [false, true] {
          trace = ["\(hosts) hosts \(hasQuorum ? "with" : "without") a quorum"]
          try explore(ElectionModel(hosts: hosts, hasQuorum: hasQuorum), faults, 0..<slots)
        }
      }
      trace = []
    } catch {
      broken = error
    }
  }

  private mutating func explore(_ start: some TimedModel, _ budget: Int, _ slots: Range<Int>)
    throws(ModelCheckViolation)
  {
    var world = start
    for slot in slots where budget > 0 {
      for fault in world.faults {
        var next = world
        next.inject(fault)
        trace.append("\(slot): \(fault)")
        try explore(next, budget - 1, slot..<slots.upperBound)
        trace.removeLast()
      }
      try world.advance()
    }
    executions += 1
    try world.settle()
  }
}
