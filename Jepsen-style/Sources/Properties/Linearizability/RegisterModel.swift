/// The sequential model of a compare-and-set register. Values are interned as integers.
public struct RegisterModel: SequentialModel {
  public enum Call: Hashable, Sendable {
    /// A read that returned this value.
    case read(Int32)
    case write(Int32)
    /// A compare-and-set that found `old` and wrote `new`.
    case compareAndSet(old: Int32, new: Int32)
    /// A compare-and-set that reported that the register did not hold this value.
    case mismatch(Int32)
  }

  public let initial: Int32

  public init(initial: Int32 = 0) { self.initial = initial }

  public func apply(_ call: Call, to state: Int32) -> Int32? {
    switch call {
    case .read(let value): value == state ? state : nil
    case .write(let value): value
    case .compareAndSet(let old, let new): old == state ? new : nil
    case .mismatch(let value): value == state ? nil : state
    }
  }

  public func isReadOnly(_ call: Call) -> Bool {
    switch call {
    case .read, .mismatch: true
    case .write, .compareAndSet: false
    }
  }
}
