internal import CYAML

/// Builds a document from libyaml's events, and checks its bounds after each event.
package struct YAMLComposer {
  package typealias TagHandler = (YAMLError) throws(YAMLError) -> Void
  private typealias Size = (values: Int, bytes: Int, depth: Int)

  private struct OpenCollection {
    let anchor: String?
    let tag: YAMLTag?
    let start: yaml_mark_t
    var children: [YAMLNode] = []
    var size: Size = (1, 0, 0)
  }

  private let bounds: YAMLBounds
  private let onUnsupportedTag: TagHandler
  private var anchors: [String: (node: YAMLNode, size: Size)] = [:]
  private var open: [OpenCollection] = []
  private var root: YAMLNode?
  private var documentStart = yaml_mark_t()
  private let surrogates: YAMLSurrogates

  /// Returns nil if the text has no document. Empty ones, which templates leave, do not count.
  /// - Parameter onUnsupportedTag: if it returns, the value is read as if it had no tag.
  package static func compose(
    _ text: String, within bounds: YAMLBounds,
    onUnsupportedTag: @escaping TagHandler = { error throws(YAMLError) in throw error }
  ) throws(YAMLError) -> YAMLNode? {
    try checkDirectives(in: text)
    let surrogates = YAMLSurrogates(hidingIn: text)
    let text = surrogates.text
    // libyaml keeps pointers to the parser and the input, so both need a stable address.
    let input = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: text.utf8.count + 1)
    let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    yaml_parser_initialize(parser)
    defer {
      yaml_parser_delete(parser)
      parser.deallocate()
      input.deallocate()
    }
    yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
    yaml_parser_set_input_string(parser, input.baseAddress, input.initialize(from: text.utf8).1)
    var composer = YAMLComposer(
      bounds: bounds, onUnsupportedTag: onUnsupportedTag, surrogates: surrogates)
    var event = yaml_event_t()
    while yaml_parser_parse(parser, &event) == 1 {
      defer { yaml_event_delete(&event) }
      guard event.type != YAML_STREAM_END_EVENT else { return composer.root }
      try composer.handle(event)
      try composer.checkBounds(at: event.start_mark)
    }
    throw failure(of: parser.pointee, in: text)
  }

  /// libyaml compares each `%TAG` directive with all earlier ones before it reports any event.
  private static func checkDirectives(in text: String) throws(YAMLError) {
    var (directives, line, previous) = (0, 1, UInt8(0))
    for byte in text.utf8 {
      // Some of YAML's line breaks are not ASCII.
      if byte == UInt8(ascii: "%"), !(0x20..<0x80).contains(previous) { directives += 1 }
      guard directives <= Limits.directives else {
        throw .syntax("more than \(Limits.directives) directives", line: line, column: 1)
      }
      if byte == UInt8(ascii: "\n") { line += 1 }
      previous = byte
    }
  }

  private static func failure(of parser: yaml_parser_t, in text: String) -> YAMLError {
    let problem = parser.problem.map { String(cString: $0) } ?? "out of memory"
    guard parser.error == YAML_READER_ERROR else {
      let mark = parser.problem_mark
      return .syntax(problem, line: mark.line + 1, column: mark.column + 1)
    }
    let breaks = text.utf8.prefix(parser.problem_offset).count { $0 == UInt8(ascii: "\n") }
    return .forbiddenCharacter(problem, line: breaks + 1)
  }

  private mutating func handle(_ event: yaml_event_t) throws(YAMLError) {
    func name(_ anchor: UnsafePointer<UInt8>?) -> String? { anchor.map { String(cString: $0) } }
    let mark = event.start_mark
    let isEmpty = event.type == YAML_SCALAR_EVENT && mark.index == event.end_mark.index
    switch event.type {
    case YAML_DOCUMENT_START_EVENT: documentStart = mark
    case YAML_DOCUMENT_END_EVENT: break
    case _ where isEmpty && open.isEmpty: break
    case _ where root != nil:
      throw .secondDocument(line: documentStart.line + 1, column: documentStart.column + 1)
    case YAML_SEQUENCE_START_EVENT:
      let start = event.data.sequence_start
      open.append(OpenCollection(anchor: name(start.anchor), tag: YAMLTag(start.tag), start: mark))
    case YAML_MAPPING_START_EVENT:
      let start = event.data.mapping_start
      open.append(OpenCollection(anchor: name(start.anchor), tag: YAMLTag(start.tag), start: mark))
    case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT:
      let closed = open.removeLast()
      let content =
        event.type == YAML_SEQUENCE_END_EVENT
        ? .sequence(closed.children) : try Self.mapping(of: closed.children)
      try add(content, closed.tag, at: closed.start, closed.size, as: closed.anchor)
    case YAML_SCALAR_EVENT:
      let scalar = event.data.scalar
      let bytes = UnsafeBufferPointer(start: scalar.value, count: scalar.length)
      let style = Self.style(scalar.style)
      let text = surrogates.restore(String(decoding: bytes, as: UTF8.self), style)
      let content = YAMLNode.Content.scalar(text, style)
      try add(
        content, YAMLTag(scalar.tag), at: mark, (1, scalar.length, 0), as: name(scalar.anchor))
    case YAML_ALIAS_EVENT:
      guard let anchor = name(event.data.alias.anchor), let (node, size) = anchors[anchor] else {
        throw .undefinedAlias(line: mark.line + 1, column: mark.column + 1)
      }
      add(node, size)
    default: break
    }
  }

  private static func style(_ style: yaml_scalar_style_t) -> YAMLNode.Style {
    switch style {
    case YAML_PLAIN_SCALAR_STYLE: .plain
    case YAML_SINGLE_QUOTED_SCALAR_STYLE: .singleQuoted
    case YAML_DOUBLE_QUOTED_SCALAR_STYLE: .doubleQuoted
    default: .block
    }
  }

  private static func mapping(of children: [YAMLNode]) throws(YAMLError) -> YAMLNode.Content {
    let pairs = stride(from: 1, to: children.count, by: 2).map {
      (key: children[$0 - 1], value: children[$0])
    }
    var lines: [String: Int] = [:]
    for (key, _) in pairs {
      guard let text = key.string, let first = lines.updateValue(key.line, forKey: text) else {
        continue
      }
      throw .repeatedKey(text, line: first)
    }
    guard let merge = pairs.first(where: { $0.key.string == "<<" }) else { return .mapping(pairs) }
    var merged = pairs.filter { $0.key.string != "<<" }
    for source in merge.value.sequence ?? [merge.value] {
      guard let inherited = source.mapping else { throw .invalidMerge(line: merge.key.line) }
      merged += inherited.filter { lines.updateValue(0, forKey: $0.key.string ?? "") == nil }
    }
    return .mapping(merged)
  }

  private mutating func add(
    _ content: YAMLNode.Content, _ tag: YAMLTag?, at mark: yaml_mark_t, _ size: Size,
    as anchor: String?
  ) throws(YAMLError) {
    let resolved = tag?.resolve(content)
    var size = size
    if let tag, resolved == nil {
      // Count the tag's size, because a `%TAG` directive can expand a long prefix in every tag.
      size.bytes += tag.name.utf8.count
      try onUnsupportedTag(.unsupportedTag(tag.problem(with: content), line: mark.line + 1))
    }
    var isNull = tag?.name == "!!null"
    if !isNull, case .scalar(let text, .plain) = content {
      isNull = tag == nil ? YAMLTag.nulls.contains(text) : text.isEmpty
    }
    let node = YAMLNode(
      content: resolved ?? content, line: mark.line + 1, column: mark.column + 1, isNull: isNull)
    if let anchor { anchors[anchor] = (node, size) }
    add(node, size)
  }

  private mutating func add(_ node: YAMLNode, _ size: Size) {
    guard let last = open.indices.last else {
      root = node
      return
    }
    open[last].children.append(node)
    open[last].size.values += size.values
    open[last].size.bytes += size.bytes
    open[last].size.depth = max(open[last].size.depth, size.depth + 1)
  }

  private func checkBounds(at mark: yaml_mark_t) throws(YAMLError) {
    guard let size = open.last?.size else { return }
    guard size.values <= bounds.values, size.bytes <= bounds.bytes,
      open.count - 1 + size.depth <= bounds.depth
    else { throw .exceeds(bounds, line: mark.line + 1) }
  }
}
