/// Limits on a YAML document with its aliases expanded. A few lines of nested aliases can stand for
/// more values than fit in memory.
package struct YAMLBounds: Equatable, Sendable {
  let values: Int
  let bytes: Int
  let depth: Int

  package init(values: Int, bytes: Int, depth: Int) {
    (self.values, self.bytes, self.depth) = (values, bytes, depth)
  }

  package var problem: String {
    "with its aliases expanded, the file exceeds \(values) values, \(bytes) bytes or \(depth) "
      + "levels of nesting"
  }
}
