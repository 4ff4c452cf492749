public import ClientProtocol

extension KeyValue {
  /// The key as text. Invalid UTF-8 becomes the replacement character.
  public var keyText: String { String(decoding: key, as: UTF8.self) }

  /// The value as text. Invalid UTF-8 becomes the replacement character.
  public var valueText: String { String(decoding: value, as: UTF8.self) }
}

extension KeyEvent {
  /// The key as text. Invalid UTF-8 becomes the replacement character.
  public var keyText: String { String(decoding: key, as: UTF8.self) }

  /// The key-value pair after the event, or nil for a deletion.
  public var item: KeyValue? {
    switch kind {
    case .put(let item): item
    case .delete: nil
    }
  }
}
