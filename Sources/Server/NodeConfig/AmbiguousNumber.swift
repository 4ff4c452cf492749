/// Finds numbers whose meaning depends on the writer's locale, such as `1,5h` or `1.000MB`.
package enum AmbiguousNumber {
  /// Names both readings of the first such number in `text`. Nil if there is none.
  package static func problem(in text: String) -> String? {
    for run in text.split(whereSeparator: { !"0123456789.,".contains($0) }) {
      let number = run.drop { $0 == "," }
      let parts = number.split(maxSplits: 2) { ".,".contains($0) }
      guard parts.count > 1, case (let whole, let rest) = (parts[0], parts[1]), whole.count <= 3
      else {
        continue
      }
      if whole.first != "0", rest.count == 3 {
        return "\(number) can mean \(whole)\(rest) or a decimal fraction; write the number without "
          + "a separator, in a smaller unit if necessary"
      }
      if number.contains(",") {
        return "\(number) can mean \(whole).\(rest) or the two values \(whole) and \(rest); write "
          + "a fraction with a point, and in a list, put the value with a unit first"
      }
    }
    return nil
  }
}
