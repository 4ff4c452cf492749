/// An object that a rule refers to, within the rule's table.
enum FirewallReference: Hashable {
  case chain(String)
  /// `fieldLengths` divides the set's key into fields. It may go on past the end of the key.
  case set(String, fieldLengths: [Int])
  case legacyChain(offset: Int)
}
