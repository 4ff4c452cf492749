internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol

/// The keys that a command changes, or grants access to: one key, a prefix or a range.
///
/// An unset shell variable or a missing slash must not select more keys than were meant.
struct KeySelection {
  let range: KeyRange
  /// Whether the selection extends to the first or the last key only because a bound is missing.
  let isOpen: Bool

  /// Throws unless exactly one of a key, a prefix or a range (`start`, `end`) is given.
  init(
    key: KeyArgument? = nil, prefix: KeyArgument? = nil, start: KeyArgument? = nil,
    end: KeyArgument? = nil
  ) throws {
    switch (key, prefix, start ?? end) {
    case (let key?, nil, nil):
      guard !key.bytes.isEmpty else { throw ValidationError("The key is empty.") }
      (range, isOpen) = (.key(key.bytes), false)
    case (nil, let prefix?, nil):
      (range, isOpen) = (.prefix(prefix.bytes), prefix.bytes.isEmpty)
    case (nil, nil, _?):
      let (start, end) = (start?.bytes ?? [], end?.bytes ?? [])
      range = KeyRange(start: start, end: end.isEmpty ? .unbounded : .before(end))
      isOpen = start.isEmpty || end.isEmpty
    default: throw ValidationError("Specify one key, one prefix, or one range.")
    }
  }

  /// Treats `argument` as a prefix unless `isKey` is set. An argument that ends in a letter or
  /// digit is ambiguous, and throws unless one of the two flags is set.
  init(_ argument: KeyArgument, isPrefix: Bool, isKey: Bool) throws {
    let last = String(decoding: argument.bytes, as: UTF8.self).last
    guard isPrefix || isKey || last?.isLetter != true && last?.isNumber != true else {
      throw ValidationError(
        "'\(argument)' could be one key, or a prefix that also matches '\(argument)0'; add "
          + "--single-key or --prefix.")
    }
    try self.init(key: isKey ? argument : nil, prefix: isPrefix || !isKey ? argument : nil)
  }

  /// Throws if the selection is open and the user has not allowed that.
  /// - Parameter action: What the command does to the keys, such as "delete".
  func confirm(all: Bool, to action: String) throws {
    guard isOpen, !all else { return }
    throw ValidationError(
      "An empty or missing bound selects \(range.text); add --all to \(action) them.")
  }
}

extension KeyRange {
  /// The range as a phrase, such as "the keys from a up to b".
  var text: String {
    let first = EscapedText.string(start)
    return switch end {
    case .single: "the key \(first)"
    case _ where self == .all: "all keys"
    case _ where self == .prefix(start): "the keys with the prefix \(first)"
    case .unbounded: "all keys from \(first) on"
    case .before(let end) where start.isEmpty: "all keys before \(EscapedText.string(end))"
    case .before(let end): "the keys from \(first) up to \(EscapedText.string(end))"
    }
  }
}
