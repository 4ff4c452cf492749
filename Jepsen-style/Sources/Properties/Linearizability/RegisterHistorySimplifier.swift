/// Simplifies a register history without changing whether it is linearizable. A write with an
/// unknown outcome is removed if no operation could have observed it. Values that were never
/// observed are replaced by one placeholder.
///
/// Long runs under faults have hundreds of such writes. Each may take effect at any time, so n of
/// them would produce 2ⁿ candidate orders.
struct RegisterHistorySimplifier {
  typealias Call = RegisterModel.Call

  /// A placeholder for all written values that no call ever read or compared. Real values have IDs
  /// from zero up.
  static let unobserved: Int32 = -1

  /// Values that a compare-and-set expected but did not find.
  private let mismatched: Set<Int32>
  private let initial: Int32

  init(_ calls: [TimestampedOperation<Call>], initial: Int32) {
    self.initial = initial
    var mismatched: Set<Int32> = []
    for case .mismatch(let value) in calls.map(\.call) { mismatched.insert(value) }
    self.mismatched = mismatched
  }

  /// Returns the relevant calls in their original order, with unobserved values merged.
  func applied(to calls: [TimestampedOperation<Call>]) -> [TimestampedOperation<Call>] {
    var remaining = calls
    var count = 0
    // Removing a call can make another value unobserved, so repeat until nothing changes.
    repeat {
      count = remaining.count
      let (observed, written) = (observed(by: remaining), written(by: remaining))
      remaining.removeAll { $0.completed == nil && isRemovable($0.call, observed, written) }
    } while remaining.count < count
    let observed = observed(by: remaining)
    return remaining.map { $0.completed == nil ? $0.with(Self.normalized($0.call, observed)) : $0 }
  }

  // Whether a call with an unknown outcome can be dropped without changing the check's result.
  //
  // Dropping a write leaves the previous value in the register. That is harmless if two conditions
  // hold: no call observed the written value, and no compare-and-set expected the previous value
  // and failed to find it.
  private func isRemovable(_ call: Call, _ observed: Set<Int32>, _ written: Set<Int32>) -> Bool {
    switch call {
    case .read, .mismatch: true
    case .write(let value): mismatched.isEmpty && !observed.contains(value)
    case .compareAndSet(let old, let new):
      // A compare-and-set cannot have succeeded if its expected value was never written.
      !written.contains(old) || (!observed.contains(new) && !mismatched.contains(old))
    }
  }

  /// Returns the values that a read returned or a compare-and-set compared against.
  private func observed(by calls: [TimestampedOperation<Call>]) -> Set<Int32> {
    var observed = mismatched
    for timed in calls {
      switch timed.call {
      case .read(let value), .compareAndSet(let value, _): observed.insert(value)
      case .write, .mismatch: break
      }
    }
    return observed
  }

  private func written(by calls: [TimestampedOperation<Call>]) -> Set<Int32> {
    var written: Set<Int32> = [initial]
    for timed in calls {
      switch timed.call {
      case .write(let value), .compareAndSet(_, let value): written.insert(value)
      case .read, .mismatch: break
      }
    }
    return written
  }

  // Replaces a written value that was never observed with `unobserved`, so that the search can
  // treat such calls as identical. Not used for completed calls, whose values appear in
  // counterexamples.
  private static func normalized(_ call: Call, _ observed: Set<Int32>) -> Call {
    switch call {
    case .read, .mismatch: call
    case .write(let value): .write(observed.contains(value) ? value : unobserved)
    case .compareAndSet(let old, let new):
      .compareAndSet(old: old, new: observed.contains(new) ? new : unobserved)
    }
  }
}

extension TimestampedOperation {
  fileprivate func with(_ call: Call) -> TimestampedOperation {
    TimestampedOperation(call, invoked: invoked, completed: completed, operation: operation)
  }
}
