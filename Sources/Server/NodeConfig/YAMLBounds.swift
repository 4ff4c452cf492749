internal import CYaml

/// Limits on a YAML text with its aliases expanded.
///
/// Check them before Yams composes the text: it hashes every mapping key, which takes exponential
/// time for a key made of nested aliases. Yams does not expose events, so this uses its libyaml.
package struct YAMLBounds {
  private typealias Size = (values: Int, bytes: Int, depth: Int)

  private let limit: Size

  package init(values: Int, bytes: Int, depth: Int) { limit = (values, bytes, depth) }

  package var problem: String {
    "with its aliases expanded, the file exceeds \(limit.values) values, \(limit.bytes) bytes or "
      + "\(limit.depth) levels of nesting"
  }

  /// Reads only up to the first syntax error, at which Yams stops too.
  package func firstExceedingLine(in text: String) -> Int? {
    Array(text.utf8).withUnsafeBufferPointer { input in
      guard !input.isEmpty else { return nil }
      // libyaml keeps a pointer to the parser, so it needs a stable address.
      let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
      defer { parser.deallocate() }
      yaml_parser_initialize(parser)
      defer { yaml_parser_delete(parser) }
      yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
      yaml_parser_set_input_string(parser, input.baseAddress, input.count)
      return firstExceedingLine(from: parser)
    }
  }

  private func firstExceedingLine(from parser: UnsafeMutablePointer<yaml_parser_t>) -> Int? {
    func name(_ anchor: UnsafePointer<UInt8>?) -> String? { anchor.map { String(cString: $0) } }
    var anchors: [String: Size] = [:]
    var open: [(anchor: String?, size: Size)] = []
    var event = yaml_event_t()
    while yaml_parser_parse(parser, &event) == 1, event.type != YAML_STREAM_END_EVENT {
      defer { yaml_event_delete(&event) }
      var finished: (anchor: String?, size: Size)?
      switch event.type {
      case YAML_SEQUENCE_START_EVENT:
        open.append((name(event.data.sequence_start.anchor), (1, 0, 0)))
      case YAML_MAPPING_START_EVENT: open.append((name(event.data.mapping_start.anchor), (1, 0, 0)))
      case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT: finished = open.popLast()
      case YAML_SCALAR_EVENT:
        finished = (name(event.data.scalar.anchor), (1, event.data.scalar.length, 0))
      case YAML_ALIAS_EVENT:
        finished = name(event.data.alias.anchor).flatMap { anchors[$0] }.map { (nil, $0) }
      default: break
      }
      if let (anchor, size) = finished, let last = open.indices.last {
        if let anchor { anchors[anchor] = size }
        open[last].size.values += size.values
        open[last].size.bytes += size.bytes
        open[last].size.depth = max(open[last].size.depth, size.depth + 1)
      }
      guard let size = open.last?.size else { continue }
      guard size.values <= limit.values, size.bytes <= limit.bytes,
        open.count - 1 + size.depth <= limit.depth
      else { return event.start_mark.line + 1 }
    }
    return nil
  }
}
