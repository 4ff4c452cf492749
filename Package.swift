// swift-tools-version: 6.2
import PackageDescription

// The floors of the house: a module leans only on strictly lower floors, and this file stops the
// build when one does not. docs/internals/ARCHITECTURE.md draws them.
enum Floor: Int {
  case ground = 0, vocabulary, consensus, parts, replica, world, interfaces, assembly, programs
  var folder: String {
    let names = [
      "Ground", "Vocabulary", "Consensus", "Parts", "Replica", "World", "Interfaces", "Assembly",
      "Programs",
    ]
    return "Sources/\(rawValue)-\(names[rawValue])"
  }
}

// The scripts test the optimised modules that they ship, and accept no warning. On the command line
// these flags would apply to the dependencies too: docs/decisions/0008-one-build.md. A package that
// depends on this one gets neither.
let testable: [SwiftSetting] =
  Context.environment["QUOIN_TESTABLE"] == nil
  ? [] : [.unsafeFlags(["-enable-testing"]), .treatAllWarnings(as: .error)]

let language: [SwiftSetting] = [
  .swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
]
let settings = testable + language

// Programs carry Swift's runtime with them when the scripts build them, and nothing but their
// linking differs: docs/decisions/0008-one-build.md. The libraries are those that Foundation's
// archives need and do not name.
let linking: [LinkerSetting] =
  Context.environment["QUOIN_STATIC_RUNTIME"] == nil
  ? []
  : [
    .unsafeFlags([
      "-static-stdlib", "-use-ld=lld", "-lCoreFoundation", "-l_FoundationICU",
      "-l_FoundationCShims", "-l_FoundationCollections", "-lstdc++",
    ])
  ]

// What `--version` adds to the number; the scripts name it.
let commit: [CSetting] =
  Context.environment["QUOIN_COMMIT"].map { [.define("QUOIN_COMMIT", to: "\"\($0)\"")] } ?? []

nonisolated(unsafe) var floors: [String: Floor] = [:]

func module(
  _ name: String, on floor: Floor, uses below: [String] = [],
  outside: [Target.Dependency] = [], embeds files: [String] = [], program: Bool = false
) -> Target {
  for lower in below {
    guard let found = floors[lower] else {
      fatalError("\(name): \(lower) must be declared on a lower floor first")
    }
    guard found.rawValue < floor.rawValue else {
      fatalError(
        "\(name) (floor \(floor.rawValue)) may not lean on \(lower) (floor \(found.rawValue))")
    }
  }
  floors[name] = floor
  let dependencies = below.map { Target.Dependency.target(name: $0) } + outside
  let path = "\(floor.folder)/\(name)"
  return program
    ? .executableTarget(
      name: name, dependencies: dependencies, path: path, swiftSettings: settings,
      linkerSettings: linking)
    : .target(
      name: name, dependencies: dependencies, path: path,
      resources: files.map { .embedInCode($0) }, swiftSettings: settings)
}

// Optimising a test takes longer than it saves, unless the test itself computes much.
let computing = [
  "HouseTests", "RaftCoreTests", "WriteAheadLogTests", "KeyValueStoreTests", "PropertiesTests",
]

func testSettings(_ name: String) -> [SwiftSetting] {
  settings + (computing.contains(name) ? [] : [.unsafeFlags(["-Onone"])])
}

func tests(
  _ name: String, of modules: [String], outside: [Target.Dependency] = []
) -> Target {
  .testTarget(
    name: name, dependencies: (modules + ["TestTraits"]).map { .target(name: $0) } + outside,
    path: "Tests/\(name)",
    swiftSettings: testSettings(name))
}

func harness(
  _ name: String, uses modules: [String], outside: [Target.Dependency] = []
) -> Target {
  .target(
    name: name, dependencies: modules.map { .target(name: $0) } + outside,
    path: "Jepsen-style/Sources/\(name)", swiftSettings: settings)
}

func harnessTests(_ name: String, of modules: [String]) -> Target {
  .testTarget(
    name: name, dependencies: (modules + ["TestTraits"]).map { .target(name: $0) },
    path: "Jepsen-style/Tests/\(name)", swiftSettings: testSettings(name))
}

// The programs of docs/guides/LIBRARIES.md, compiled as their readers would: with no settings of
// ours. A name of their own, since the package that they stand in depends on this one.
func example(_ name: String, uses modules: [String]) -> Target {
  .executableTarget(
    name: "\(name)Example", dependencies: modules.map { .target(name: $0) },
    path: "Tests/Examples/Sources/\(name)")
}

let nio: [Target.Dependency] = [
  .product(name: "NIOCore", package: "swift-nio"),
  .product(name: "NIOPosix", package: "swift-nio"),
]
let concurrency: [Target.Dependency] = [
  .product(name: "NIOConcurrencyHelpers", package: "swift-nio")
]
let http: [Target.Dependency] = nio + [.product(name: "NIOHTTP1", package: "swift-nio")]
let http2: [Target.Dependency] =
  nio + [
    .product(name: "NIOHTTP2", package: "swift-nio-http2"),
    .product(name: "NIOHPACK", package: "swift-nio-http2"),
  ]
let embedded: [Target.Dependency] = [.product(name: "NIOEmbedded", package: "swift-nio")]
let tls: [Target.Dependency] = [
  .product(name: "NIOSSL", package: "swift-nio-ssl"),
  .product(name: "NIOTLS", package: "swift-nio"),
]
let crypto: [Target.Dependency] = [
  .product(name: "Crypto", package: "swift-crypto"),
  .product(name: "CryptoExtras", package: "swift-crypto"),
]
let certificates: [Target.Dependency] =
  crypto + [
    .product(name: "X509", package: "swift-certificates"),
    .product(name: "SwiftASN1", package: "swift-asn1"),
  ]
let log: [Target.Dependency] = [.product(name: "Logging", package: "swift-log")]
let system: [Target.Dependency] = [.product(name: "SystemPackage", package: "swift-system")]
let arguments: [Target.Dependency] = [
  .product(name: "ArgumentParser", package: "swift-argument-parser")
]
let daemon: [Target.Dependency] = [
  .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
  .product(name: "UnixSignals", package: "swift-service-lifecycle"),
]
let yaml: [Target.Dependency] = [.product(name: "Yams", package: "Yams")]

let vocabulary = ["RaftTypes", "Determinism", "BinaryCodec"]

let package = Package(
  name: "quoin",
  products: [
    .library(name: "RaftCore", targets: ["RaftCore", "RaftTypes", "Determinism", "BinaryCodec"]),
    .library(
      name: "WriteAheadLog",
      targets: ["WriteAheadLog", "EntryFormat", "RaftTypes", "Determinism", "BinaryCodec"]),
    .library(name: "PosixStorage", targets: ["PosixStorage"]),
    .library(
      name: "KeyValueStore",
      targets: ["KeyValueStore", "ClientProtocol", "RaftTypes", "Determinism", "BinaryCodec"]),
    .library(name: "KeyValueClient", targets: ["KeyValueClient"]),
    .library(name: "QuoinServer", targets: ["QuoinServer"]),
    // What Tests/Benchmarks measures beyond these.
    .library(name: "Parts", targets: ["JSONText", "PeerProtocol", "PosixStorage"]),
    .executable(name: "kvnode", targets: ["kvnode"]),
    .executable(name: "kvctl", targets: ["kvctl"]),
    .executable(name: "vipguard", targets: ["vipguard"]),
    .executable(name: "faultlab", targets: ["faultlab"]),
    .library(
      name: "FaultHarness",
      targets: ["Faults", "Histories", "Properties", "SimulatedWorld", "SmallWorlds"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.0"),
    .package(url: "https://github.com/apple/swift-crypto", from: "4.5.0"),
    .package(url: "https://github.com/apple/swift-certificates", from: "1.21.0"),
    .package(url: "https://github.com/apple/swift-asn1", from: "1.7.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
    .package(url: "https://github.com/apple/swift-system", from: "1.8.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.0"),
  ],
  targets: [
    // 0 Ground
    .systemLibrary(
      name: "CLZ4", path: "Sources/0-Ground/CLZ4", providers: [.apt(["liblz4-dev"])]),
    .systemLibrary(
      name: "CZlib", path: "Sources/0-Ground/CZlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CPrefetch", path: "Sources/0-Ground/CPrefetch"),
    .target(name: "CChecksum", path: "Sources/0-Ground/CChecksum"),
    .target(name: "CProcess", path: "Sources/0-Ground/CProcess", cSettings: commit),
    .target(
      name: "CHeap", path: "Sources/0-Ground/CHeap",
      linkerSettings: [.linkedLibrary("jemalloc")]),
    module("Determinism", on: .ground),
    module("BinaryCodec", on: .ground, outside: ["CLZ4", "CChecksum"]),
    module("JSONText", on: .ground),
    // 1 Vocabulary
    module("RaftTypes", on: .vocabulary, uses: ["BinaryCodec", "Determinism"]),
    module("NetworkTypes", on: .vocabulary),
    // 2 Consensus
    module("ClientProtocol", on: .consensus, uses: vocabulary + ["NetworkTypes"]),
    module("EntryFormat", on: .consensus, uses: vocabulary),
    module("RaftCore", on: .consensus, uses: vocabulary),
    // 3 Parts
    module("WriteAheadLog", on: .parts, uses: vocabulary + ["EntryFormat"]),
    module(
      "KeyValueStore", on: .parts, uses: vocabulary + ["NetworkTypes", "ClientProtocol"],
      outside: ["CPrefetch"]),
    module(
      "PeerProtocol", on: .parts,
      uses: vocabulary + ["NetworkTypes", "ClientProtocol", "EntryFormat"]),
    module("ClientServices", on: .parts, uses: vocabulary + ["ClientProtocol", "NetworkTypes"]),
    module("VirtualIP", on: .parts, uses: vocabulary + ["NetworkTypes", "ClientProtocol"]),
    module("GuardProtocol", on: .parts, uses: vocabulary + ["NetworkTypes"]),
    // 4 Replica
    module(
      "Replica", on: .replica,
      uses: vocabulary + [
        "ClientProtocol", "EntryFormat", "RaftCore", "WriteAheadLog", "KeyValueStore",
        "PeerProtocol", "NetworkTypes", "VirtualIP",
      ]),
    module(
      "Backups", on: .replica,
      uses: vocabulary + ["EntryFormat", "WriteAheadLog", "KeyValueStore"]),
    // 5 World
    module("PosixStorage", on: .world, uses: vocabulary + ["WriteAheadLog"], outside: system),
    module(
      "PeerSockets", on: .world, uses: vocabulary + ["NetworkTypes", "PeerProtocol"],
      outside: nio + log),
    module(
      "NodeRuntime", on: .world,
      uses: vocabulary + [
        "ClientProtocol", "EntryFormat", "RaftCore", "WriteAheadLog", "KeyValueStore",
        "PeerProtocol", "VirtualIP", "Replica", "Backups",
      ], outside: nio + concurrency + log + ["CProcess"]),
    module(
      "Credentials", on: .world,
      uses: ["BinaryCodec", "ClientProtocol", "ClientServices", "JSONText", "KeyValueStore"],
      outside: nio + crypto),
    module("LoopEnvironment", on: .world, uses: ["ClientServices", "Determinism"], outside: nio),
    module("NodeConfig", on: .world, uses: vocabulary + ["NetworkTypes"], outside: yaml),
    module("AdminSupport", on: .world, uses: vocabulary + ["ClientProtocol"], outside: system),
    module("Certificates", on: .world, outside: certificates + tls + nio),
    module("ChildProcesses", on: .world, outside: ["CProcess"]),
    module("LineOutput", on: .world, outside: ["CProcess"]),
    module(
      "LinuxNetwork", on: .world, uses: ["Determinism", "NetworkTypes"]),
    // 6 Interfaces
    module(
      "HTTPAPI", on: .interfaces,
      uses: vocabulary + [
        "NetworkTypes", "ClientProtocol", "ClientServices", "JSONText", "LoopEnvironment",
      ],
      outside: nio,
      embeds: [
        "page.html", "page.css", "page.js", "access.js", "addresses.js", "api.js", "backends.js",
        "balancers.js", "banner.js", "changes.js", "chart.js", "coordination.js", "dialog.js",
        "diff.js", "dom.js", "editor.js", "encoding.js", "events.js", "format.js", "graphs.js",
        "health.js", "history.js", "keys.js", "leases.js", "list.js", "locks.js", "login.js",
        "membership.js", "metrics.js", "navigation.js", "nodes.js", "permissions.js", "ranges.js",
        "roles.js", "state.js", "stream.js", "summary.js", "throttle.js", "timeline.js", "tree.js",
        "users.js", "websessions.js",
      ].map { "Dashboard/\($0)" } + ["OpenAPI/schemas.json"]),
    module(
      "EtcdAPI", on: .interfaces,
      uses: vocabulary + ["ClientProtocol", "ClientServices", "JSONText", "KeyValueStore"],
      outside: http2 + crypto + ["CZlib"]),
    module(
      "KeyValueClient", on: .interfaces,
      uses: vocabulary + ["ClientProtocol", "JSONText", "NetworkTypes"],
      outside: http + tls),
    module(
      "ClusterBootstrap", on: .interfaces,
      uses: vocabulary + [
        "AdminSupport", "Backups", "Certificates", "ClientProtocol", "Credentials", "KeyValueStore",
        "NetworkTypes", "NodeConfig", "PosixStorage", "Replica", "WriteAheadLog",
      ], outside: system),
    // 7 Assembly
    module(
      "QuoinServer", on: .assembly,
      uses: vocabulary + [
        "AdminSupport", "Backups", "Certificates", "ChildProcesses", "ClientProtocol",
        "ClientServices", "ClusterBootstrap", "Credentials", "EntryFormat", "EtcdAPI",
        "GuardProtocol", "HTTPAPI", "JSONText", "KeyValueClient", "KeyValueStore", "LinuxNetwork",
        "LoopEnvironment", "NetworkTypes", "NodeConfig", "NodeRuntime", "PeerProtocol",
        "PeerSockets", "PosixStorage", "RaftCore", "Replica", "VirtualIP", "WriteAheadLog",
      ], outside: nio + tls + concurrency + log + ["CProcess"]),
    module(
      "ClusterAdmin", on: .assembly,
      uses: vocabulary + [
        "AdminSupport", "GuardProtocol", "JSONText", "Certificates", "ChildProcesses",
        "ClientProtocol",
        "ClusterBootstrap", "KeyValueClient", "KeyValueStore", "LinuxNetwork", "NetworkTypes",
        "NodeConfig", "PosixStorage", "Replica", "WriteAheadLog",
      ], outside: nio + system + ["CProcess"]),
    module(
      "DataTransfer", on: .assembly,
      uses: vocabulary + ["AdminSupport", "ClientProtocol", "JSONText", "KeyValueClient"],
      outside: system),
    module(
      "Benchmark", on: .assembly, uses: vocabulary + ["AdminSupport", "KeyValueClient"],
      outside: nio + ["CProcess"]),
    module(
      "CommandSupervision", on: .assembly,
      uses: vocabulary + ["AdminSupport", "ChildProcesses", "ClientProtocol", "KeyValueClient"],
      outside: nio + system),
    module(
      "AddressGuard", on: .assembly,
      uses: vocabulary + [
        "NetworkTypes", "GuardProtocol", "LinuxNetwork", "LineOutput", "ChildProcesses",
      ],
      outside: ["CProcess"]),
    // 8 Programs
    module(
      "kvnode", on: .programs,
      uses: vocabulary + ["HTTPAPI", "JSONText", "LineOutput", "NodeConfig", "QuoinServer"],
      outside: nio + log + daemon + ["CProcess", "CHeap"], program: true),
    module(
      "kvctl", on: .programs,
      uses: vocabulary + [
        "AdminSupport", "Backups", "Certificates", "ChildProcesses", "ClientProtocol",
        "Benchmark", "ClusterAdmin", "ClusterBootstrap", "CommandSupervision", "DataTransfer",
        "JSONText", "KeyValueClient",
        "KeyValueStore", "LineOutput", "LinuxNetwork", "NetworkTypes", "NodeConfig", "PosixStorage",
        "WriteAheadLog",
      ], outside: arguments + nio + system + ["CProcess"], program: true),
    module(
      "vipguard", on: .programs, uses: ["AddressGuard", "NetworkTypes"],
      outside: ["CProcess"], program: true),
    // Beside the house: the harness for fault injection. Nothing in Sources imports it.
    harness("Histories", uses: ["JSONText"]),
    harness("Properties", uses: ["Histories"]),
    harness("Faults", uses: ["Determinism", "RaftTypes"]),
    harness("SmallWorlds", uses: ["Determinism", "RaftTypes", "RaftCore"]),
    harness(
      "SimulatedWorld",
      uses: vocabulary + [
        "ClientProtocol", "EntryFormat", "RaftCore", "WriteAheadLog", "KeyValueStore",
        "ClientServices", "PeerProtocol", "NetworkTypes", "VirtualIP", "Replica", "Faults",
        "Histories", "Properties",
      ]),
    harness(
      "LiveCluster",
      uses: vocabulary + [
        "ClientProtocol", "EntryFormat", "JSONText", "WriteAheadLog", "PosixStorage",
        "Certificates", "KeyValueClient", "Faults", "Histories", "Properties",
      ], outside: http + tls),
    harness("Mutants", uses: []),
    .executableTarget(
      name: "MutantHost", dependencies: ["Faults", "SimulatedWorld", "SmallWorlds"],
      path: "Jepsen-style/Sources/MutantHost", swiftSettings: settings),
    .executableTarget(
      name: "faultlab",
      dependencies: [
        "Faults", "Histories", "LiveCluster", "Mutants", "Properties", "SimulatedWorld",
        "SmallWorlds",
      ] + arguments,
      path: "Jepsen-style/Sources/faultlab", swiftSettings: settings),
    // What a request costs, in instructions: scripts/instructions runs it.
    .executableTarget(
      name: "RequestCost",
      dependencies: (vocabulary + [
        "ClientProtocol", "KeyValueStore", "WriteAheadLog", "PeerProtocol", "RaftCore", "Replica",
        "HTTPAPI", "ClientServices", "LoopEnvironment",
      ]).map { .target(name: $0) } + nio + embedded + arguments + system,
      path: "Tests/RequestCost", exclude: ["baseline.txt"], swiftSettings: settings),
    // Tests
    .target(name: "TestTraits", path: "Tests/TestTraits", swiftSettings: settings),
    tests("HouseTests", of: []),
    tests("VocabularyTests", of: vocabulary + ["EntryFormat"]),
    tests("JSONTextTests", of: ["Determinism", "JSONText"]),
    tests("ClientProtocolTests", of: vocabulary + ["ClientProtocol"]),
    tests("RaftCoreTests", of: vocabulary + ["RaftCore"]),
    tests("WriteAheadLogTests", of: vocabulary + ["EntryFormat", "WriteAheadLog"]),
    tests(
      "KeyValueStoreTests",
      of: vocabulary + ["NetworkTypes", "EntryFormat", "ClientProtocol", "KeyValueStore"]),
    tests(
      "PeerProtocolTests", of: vocabulary + ["NetworkTypes", "EntryFormat", "PeerProtocol"]),
    tests("NetworkTypesTests", of: ["Determinism", "NetworkTypes"]),
    tests("VirtualIPTests", of: vocabulary + ["NetworkTypes", "ClientProtocol", "VirtualIP"]),
    tests(
      "ClientServicesTests",
      of: vocabulary + ["ClientProtocol", "ClientServices", "KeyValueStore"]),
    tests("GuardProtocolTests", of: vocabulary + ["NetworkTypes", "GuardProtocol"]),
    tests("ChildProcessesTests", of: ["ChildProcesses"]),
    tests("LineOutputTests", of: ["LineOutput"]),
    tests("LinuxNetworkTests", of: ["Determinism", "NetworkTypes", "LinuxNetwork"]),
    tests(
      "vipguardTests",
      of: vocabulary + [
        "NetworkTypes", "GuardProtocol", "LinuxNetwork", "AddressGuard", "vipguard",
      ],
      outside: ["CProcess"]),
    tests(
      "ReplicaTests",
      of: vocabulary + [
        "ClientProtocol", "KeyValueStore", "PeerProtocol", "RaftCore", "NetworkTypes",
        "VirtualIP", "Replica", "ClientServices", "WriteAheadLog",
      ]),
    tests("NodeConfigTests", of: ["NetworkTypes", "NodeConfig"]),
    tests(
      "CredentialsTests",
      of: vocabulary + ["ClientProtocol", "ClientServices", "KeyValueStore", "Credentials"],
      outside: nio),
    tests("PosixStorageTests", of: vocabulary + ["WriteAheadLog", "PosixStorage"]),
    tests(
      "BackupsTests",
      of: vocabulary + [
        "ClientProtocol", "KeyValueStore", "WriteAheadLog", "Replica", "Backups", "PosixStorage",
      ]),
    tests(
      "PeerSocketsTests", of: vocabulary + ["PeerProtocol", "PeerSockets", "Certificates"],
      outside: nio + log),
    tests("CertificatesTests", of: ["Certificates"], outside: certificates),
    tests(
      "HTTPAPITests",
      of: vocabulary + [
        "ClientProtocol", "ClientServices", "JSONText", "KeyValueStore", "HTTPAPI",
      ],
      outside: http + embedded),
    tests(
      "EtcdAPITests",
      of: vocabulary + [
        "ClientProtocol", "ClientServices", "JSONText", "KeyValueStore", "EtcdAPI",
        "LoopEnvironment",
      ],
      outside: embedded + http2),
    .target(
      name: "ServedStore",
      dependencies: vocabulary.map { .target(name: $0) }
        + ["ClientProtocol", "KeyValueStore", "HTTPAPI"] + nio,
      path: "Tests/ServedStore", swiftSettings: settings),
    tests(
      "KeyValueClientTests",
      of: vocabulary + ["ClientProtocol", "KeyValueClient", "ServedStore"], outside: nio),
    tests(
      "kvctlTests",
      of: vocabulary + [
        "ClientProtocol", "EntryFormat", "WriteAheadLog", "KeyValueStore", "NetworkTypes",
        "PosixStorage", "KeyValueClient", "kvctl", "ServedStore", "ChildProcesses", "Certificates",
        "JSONText", "ClusterAdmin", "ClusterBootstrap", "DataTransfer", "NodeConfig", "Benchmark",
        "CommandSupervision", "AdminSupport",
      ], outside: arguments),
    tests(
      "NodeRuntimeTests",
      of: vocabulary + [
        "ClientProtocol", "KeyValueStore", "RaftCore", "WriteAheadLog", "Replica", "PosixStorage",
        "NodeRuntime", "Backups", "VirtualIP",
      ], outside: concurrency + log + embedded),
    tests(
      "QuoinServerTests",
      of: vocabulary + [
        "ClientProtocol", "RaftCore", "NetworkTypes", "VirtualIP", "GuardProtocol", "Replica",
        "HTTPAPI", "QuoinServer", "Certificates", "KeyValueClient", "NodeConfig", "NodeRuntime",
        "ClusterBootstrap",
      ],
      outside: nio + log),
    tests(
      "ConformanceTests", of: ["Certificates", "EtcdAPI", "HTTPAPI", "JSONText", "QuoinServer"],
      outside: http2 + tls + concurrency + log
        + [.product(name: "NIOHTTP1", package: "swift-nio")]),
    tests("kvnodeTests", of: ["kvnode", "QuoinServer"], outside: log),
    tests(
      "EndToEndTests",
      of: vocabulary + [
        "ClientProtocol", "JSONText", "WriteAheadLog", "PosixStorage", "KeyValueClient",
        "Histories", "Properties", "HTTPAPI", "EtcdAPI", "kvnode", "kvctl", "Certificates",
      ]),
    tests("RequestCostTests", of: ["RequestCost"]),
    example("greeting", uses: ["KeyValueClient"]),
    example("together", uses: ["KeyValueClient"]),
    example("embedded", uses: ["KeyValueClient", "QuoinServer"]),
    example("election", uses: ["Determinism", "RaftCore", "RaftTypes"]),
    example("journal", uses: ["PosixStorage", "RaftTypes", "WriteAheadLog"]),
    example("history", uses: ["ClientProtocol", "KeyValueStore", "RaftTypes"]),
    // Programs of the first release, with no settings of ours either.
    .testTarget(
      name: "ReleasedAPITests",
      dependencies: (vocabulary + [
        "ClientProtocol", "KeyValueStore", "KeyValueClient", "PosixStorage", "RaftCore",
        "ServedStore", "TestTraits", "WriteAheadLog",
      ]).map { .target(name: $0) }),
    harnessTests("HistoriesTests", of: ["Determinism", "Histories"]),
    harnessTests(
      "LiveClusterTests",
      of: vocabulary + [
        "ClientProtocol", "Faults", "Histories", "Properties", "LiveCluster", "kvnode", "faultlab",
      ]),
    harnessTests(
      "SimulatedWorldTests",
      of: vocabulary + [
        "ClientProtocol", "WriteAheadLog", "Faults", "Histories", "Properties", "SimulatedWorld",
        "Replica",
      ]),
    harnessTests("MutantsTests", of: ["Mutants"]),
    harnessTests("SmallWorldsTests", of: ["SmallWorlds"]),
    harnessTests("MachineLabTests", of: vocabulary + ["Faults", "SimulatedWorld"]),
    harnessTests("PropertiesTests", of: ["Determinism", "Histories", "Properties"]),
  ]
)

func names(in variable: String) -> [String]? {
  Context.environment[variable]?.split(separator: " ").map(String.init)
}

// `scripts/test --only` builds these test targets and no others.
if let only = names(in: "QUOIN_TESTS") {
  package.targets.removeAll { $0.type == .test && !only.contains($0.name) }
}

// `swift build` takes one product or all. This makes "all" the named executables.
if let executables = names(in: "QUOIN_EXECUTABLES") {
  var needed = Set<String>()
  var pending = executables
  while let name = pending.popLast() {
    guard needed.insert(name).inserted else { continue }
    for dependency in package.targets.first(where: { $0.name == name })?.dependencies ?? [] {
      switch dependency {
      case .targetItem(let name, _), .byNameItem(let name, _): pending.append(name)
      case _: break
      }
    }
  }
  package.targets.removeAll { !needed.contains($0.name) }
  package.products.removeAll { !executables.contains($0.name) }
}
