internal import KeyValueClient

extension NodeFile {
  /// The text of a configuration that somebody may have written into already, with this node's
  /// number, directory and addresses in the place of those that stand there. Everything else stays,
  /// comments too. Nil when one of the four has no line of its own.
  func revised(_ text: String) -> String? {
    var wanted = [
      "node.id": "\(id)", "node.data": data ?? "",
      "listen.client": "\"\(client)\"", "listen.peer": "\"\(peer)\"",
    ]
    var section = ""
    var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    for place in lines.indices {
      let line = lines[place]
      let content = line.drop { $0 == " " }
      guard content.first != "#", let colon = content.firstIndex(of: ":") else { continue }
      let name = String(content[..<colon])
      if content.startIndex == line.startIndex { section = name }
      guard let value = wanted.removeValue(forKey: section + "." + name) else { continue }
      lines[place] = "\(line[...colon]) \(value)"
    }
    return wanted.isEmpty ? lines.joined(separator: "\n") : nil
  }
}
