internal import NIOCore

/// Accepted connections that wait for an I/O thread. Those from addresses with few connections
/// (preferred) alternate with the rest, so that neither kind waits behind a flood of the other.
struct AdoptionQueue {
  private var preferred = CircularBuffer<AcceptedSocket>()
  private var others = CircularBuffer<AcceptedSocket>()
  private var isPreferredNext = true

  mutating func append(_ accepted: AcceptedSocket) {
    if accepted.permit.isPreferred { preferred.append(accepted) } else { others.append(accepted) }
  }

  mutating func popFirst() -> AcceptedSocket? {
    let takesPreferred = others.isEmpty || (isPreferredNext && !preferred.isEmpty)
    isPreferredNext = !takesPreferred
    return takesPreferred ? preferred.popFirst() : others.popFirst()
  }
}
