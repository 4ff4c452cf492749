/// Node ids on the command line: `1,3` or `n1,n3`.
enum NodeIDListParser {
  /// Parses a comma-separated list of distinct node IDs. Returns nil if `text` is nil.
  static func parse(_ text: String?, option: String) throws(CommandFailure) -> [UInt64]? {
    guard let text else { return nil }
    var ids: [UInt64] = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      guard let id = NodeIDArgument(argument: String(part))?.number, id > 0, !ids.contains(id)
      else {
        throw CommandFailure("\(option) needs node IDs, such as 1,3", status: .usage)
      }
      ids.append(id)
    }
    return ids
  }
}
