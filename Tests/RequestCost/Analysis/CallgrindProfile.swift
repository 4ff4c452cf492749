/// One callgrind dump, with the self cost and call count of each function (callgrind manual,
/// "Callgrind Format Specification").
struct CallgrindProfile {
  struct FunctionCost {
    /// The instructions executed in the function itself, excluding callees.
    var selfCost = 0
    var calls = 0
  }

  /// The dump's sequence number within the run, starting at 1.
  private(set) var part = 0
  /// The total instruction count.
  private(set) var total = 0
  /// The costs by symbol name.
  private(set) var functions: [String: FunctionCost] = [:]

  private var names: [Substring: String] = [:]
  private var current = ""
  private var called = ""
  private var isCost = true

  init(_ text: String) {
    for line in text.split(separator: "\n", omittingEmptySubsequences: true) { read(line) }
  }

  /// Returns the per-function difference between this profile and `other`.
  func subtracting(_ other: CallgrindProfile) -> CallgrindProfile {
    var rest = self
    rest.total -= other.total
    for (name, function) in other.functions {
      rest.functions[name, default: FunctionCost()].selfCost -= function.selfCost
      rest.functions[name, default: FunctionCost()].calls -= function.calls
    }
    return rest
  }

  /// Returns the total number of calls to the named functions.
  func calls(of names: [String]) -> Int {
    names.reduce(0) { $0 + (functions[$1]?.calls ?? 0) }
  }

  // A cost line belongs to the most recently named function. After `calls=` it is the inclusive
  // cost of the call, which is skipped because the callee already counts it.
  private mutating func read(_ line: Substring) {
    guard let first = line.utf8.first else { return }
    switch first {
    case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "-"),
      UInt8(ascii: "*"):
      if isCost, let cost = line.split(separator: " ").dropFirst().first.flatMap({ Int($0) }) {
        functions[current, default: FunctionCost()].selfCost += cost
      }
      isCost = true
    case _:
      if let name = line.value(of: "fn=") {
        current = resolve(name)
      } else if let name = line.value(of: "cfn=") {
        called = resolve(name)
      } else if let count = line.value(of: "calls=") {
        let number = count.split(separator: " ").first.flatMap { Int($0) } ?? 0
        functions[called, default: FunctionCost()].calls += number
        isCost = false
      } else if let number = line.value(of: "part: ") {
        part = Int(number) ?? 0
      } else if let number = line.value(of: "totals: ") {
        total = Int(number) ?? 0
      }
    }
  }

  // Resolves compressed names: "(12) name" on first use, and "(12)" afterwards.
  private mutating func resolve(_ name: Substring) -> String {
    guard name.first == "(", let end = name.firstIndex(of: ")") else { return String(name) }
    let number = name[...end]
    let rest = name[name.index(after: end)...].drop { $0 == " " }
    if !rest.isEmpty { names[number] = String(rest) }
    return names[number] ?? String(number)
  }
}

extension Substring {
  fileprivate func value(of key: String) -> Substring? {
    hasPrefix(key) ? dropFirst(key.count) : nil
  }
}
