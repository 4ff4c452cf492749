/// The recorded per-request costs that new measurements are compared with, stored as a text file.
struct CostBaseline: Equatable {
  /// The compiler version and target. Instruction counts are comparable only if both match.
  let compiler: String
  let costs: [PerRequestCost]

  init(compiler: String, costs: [PerRequestCost]) {
    self.compiler = compiler
    self.costs = costs
  }

  /// Parses the format of `text`. Returns nil if the input is malformed.
  init?(_ text: String) {
    var compiler: String?
    var costs: [PerRequestCost] = []
    for line in text.split(separator: "\n") where !line.hasPrefix("#") {
      if line.hasPrefix("compiler: ") {
        compiler = String(line.dropFirst("compiler: ".count))
        continue
      }
      let fields = line.split(separator: " ")
      let numbers = fields.dropFirst().compactMap { Int($0) }
      guard let load = fields.first, fields.count == 5, numbers.count == 4 else { return nil }
      costs.append(
        PerRequestCost(
          load: String(load), instructions: numbers[0], retains: numbers[1], releases: numbers[2],
          allocations: numbers[3]))
    }
    guard let compiler, !costs.isEmpty else { return nil }
    self.init(compiler: compiler, costs: costs)
  }

  /// The contents of the baseline file.
  var text: String {
    let head = """
      # What one request costs on all three nodes together, counted by callgrind: see
      # docs/decisions/0031-instruction-counts.md. Instructions are held to within 5 %; the \
      calls of the
      # runtime and of the allocator are recorded only. After a change that means it:
      # scripts/instructions --renew
      compiler: \(compiler)
      #load    instructions   retains  releases allocations

      """
    return costs.reduce(into: head) { text, cost in
      let fields = [cost.instructions, cost.retains, cost.releases, cost.allocations]
      text += cost.load.padded(to: 8, left: false)
      for (field, width) in zip(fields, [12, 10, 10, 12]) { text += "\(field)".padded(to: width) }
      text += "\n"
    }
  }
}

extension String {
  /// Pads the string with spaces to `width`, on the left by default.
  func padded(to width: Int, left: Bool = true) -> String {
    let blanks = String(repeating: " ", count: max(0, width - count))
    return left ? blanks + self : self + blanks
  }
}
