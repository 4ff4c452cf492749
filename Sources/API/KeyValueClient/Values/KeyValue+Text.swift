public import ClientProtocol

extension KeyValue {
  /// The key as text; what is no UTF-8 becomes the replacement character.
  public var keyText: String { String(decoding: key, as: UTF8.self) }

  /// The value as text; what is no UTF-8 becomes the replacement character.
  public var valueText: String { String(decoding: value, as: UTF8.self) }
}

extension KeyEvent {
  /// The key as text; what is no UTF-8 becomes the replacement character.
  public var keyText: String { String(decoding: key, as: UTF8.self) }

  /// The key as it is now; nil when it was deleted.
  public var item: KeyValue? {
    switch kind {
    case .put(let item): item
    case .delete: nil
    }
  }
}
