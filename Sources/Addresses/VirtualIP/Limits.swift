/// Limits on what nodes report about service addresses.
enum Limits {
  /// Maximum length of a health remark. It fits vipguard's longest message with some context, and
  /// keeps a report on 256 addresses under 200 KB.
  static let remarkBytes = 700
  /// Maximum number of nodes that an address's condition names. The overview lists them all.
  static let namedNodes = 3
}
