// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "examples",
  dependencies: [.package(name: "quoin", path: "../..")],
  targets: [
    .executableTarget(
      name: "greeting", dependencies: [.product(name: "KeyValueClient", package: "quoin")]),
    .executableTarget(
      name: "together", dependencies: [.product(name: "KeyValueClient", package: "quoin")]),
    .executableTarget(
      name: "embedded",
      dependencies: [
        .product(name: "QuoinServer", package: "quoin"),
        .product(name: "KeyValueClient", package: "quoin"),
      ]),
    .executableTarget(
      name: "election", dependencies: [.product(name: "RaftCore", package: "quoin")]),
    .executableTarget(
      name: "journal",
      dependencies: [
        .product(name: "WriteAheadLog", package: "quoin"),
        .product(name: "PosixStorage", package: "quoin"),
      ]),
    .executableTarget(
      name: "history", dependencies: [.product(name: "KeyValueStore", package: "quoin")]),
  ]
)
