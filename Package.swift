// swift-tools-version: 6.2
import PackageDescription

// MARK: Build settings (docs/decisions/0008-one-build.md)

// A plain `swift build`, and a package that depends on this one, set none of these variables.
// scripts/lib/build.sh sets them, because flags on the command line would also apply to the
// dependencies.
//
// - QUOIN_BUILD: any of the words `testable`, `static-runtime` and `fuzz`.
// - QUOIN_TARGETS: the executables or test targets to build. SwiftPM itself builds one or all.
// - QUOIN_COMMIT: the commit ID that `--version` prints.
let options = words(in: "QUOIN_BUILD")
let isTestable = options.contains("testable")
let isFuzzing = options.contains("fuzz")
let hasStaticRuntime = options.contains("static-runtime")

let language: [SwiftSetting] = [
  .swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
]

// The scripts test the optimized modules that they ship.
let fuzzerFlags = ["-sanitize=fuzzer,address"]
let settings =
  language + (isTestable ? [.unsafeFlags(["-enable-testing"]), .treatAllWarnings(as: .error)] : [])
  + (isFuzzing ? [.unsafeFlags(fuzzerFlags)] : [])

// For the packaged binaries. A function that a system library lacks fails their start, instead of
// its first call. The wrappers are in CBuildInfo, and the RPM has a library in lib/quoin.
let portableFlags = ["-znow", "--wrap=hypotf", "--wrap=setpriority", "-rpath=$ORIGIN/../lib/quoin"]
  .flatMap { ["-Xlinker", $0] }

// Half of a simulation is allocation and reference counting. A process with one thread can use the
// static runtime's non-atomic functions, without a second compilation.
let singleThreadedFlags =
  ["retain", "release", "bridgeObjectRetain", "bridgeObjectRelease"].flatMap { [$0, $0 + "_n"] }
  .flatMap { ["-Xlinker", "--defsym=swift_\($0)=swift_nonatomic_\($0)"] } + ["-ljemalloc"]

let commit: [CSetting] =
  Context.environment["QUOIN_COMMIT"].map { [.define("QUOIN_COMMIT", to: "\"\($0)\"")] } ?? []

// Without the second flag, a separate compiler run would type-check the module again.
let unoptimized: [SwiftSetting] = [
  .unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release))
]

// These parse arguments and wait for servers. Work per key or per byte belongs in other modules.
let coldModules = ["kvctl", "ClusterAdmin", "ClusterManifest"]

// Other tests take longer to optimize than to run.
let optimizedTests = [
  "SourceRulesTests", "RaftCoreTests", "WriteAheadLogTests", "KeyValueStoreTests",
  "PropertiesTests", "StateMachineSimulationTests",
]

// MARK: Dependency groups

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

let base = ["RaftTypes", "Determinism", "BinaryCodec"]

// MARK: Targets

// These use no clocks, threads, I/O or unseeded randomness, so the simulator can run them.
let deterministicTargets: [Target] = [
  .systemLibrary(name: "CLZ4", path: "Sources/Base/CLZ4", providers: [.apt(["liblz4-dev"])]),
  .systemLibrary(name: "CZlib", path: "Sources/Base/CZlib", providers: [.apt(["zlib1g-dev"])]),
  .systemLibrary(name: "CPrefetch", path: "Sources/Base/CPrefetch"),
  .target(name: "CChecksum", path: "Sources/Base/CChecksum"),
  library("Sources/Base/Determinism"),
  library("Sources/Base/BinaryCodec", external: ["CLZ4", "CChecksum"]),
  library("Sources/Base/JSONText"),
  library("Sources/Base/NetworkTypes", ["BinaryCodec"]),
  library("Sources/Raft/RaftTypes", ["BinaryCodec", "Determinism"]),
  library("Sources/Raft/EntryFormat", base),
  library("Sources/Raft/RaftCore", base),
  library("Sources/Raft/PeerProtocol", base + ["NetworkTypes", "ClientProtocol", "EntryFormat"]),
  library(
    "Sources/Raft/Replica",
    base + [
      "AddressDefinition", "ClientProtocol", "EntryFormat", "RaftCore", "WriteAheadLog",
      "KeyValueStore", "PeerProtocol",
      "NetworkTypes", "AddressOwnership",
    ]),
  library("Sources/Storage/WriteAheadLog", base + ["EntryFormat"]),
  library(
    "Sources/Storage/KeyValueStore", base + ["NetworkTypes", "ClientProtocol"],
    external: ["CPrefetch"]),
  library(
    "Sources/Storage/Backups",
    base + ["ClientProtocol", "EntryFormat", "WriteAheadLog", "KeyValueStore"]),
  library("Sources/Admin/CommandFailures", ["ClientProtocol"]),
  library(
    "Sources/Admin/Epochs",
    base + ["CommandFailures", "KeyValueStore", "Replica", "WriteAheadLog"]),
  library("Sources/Addresses/AddressModel", base + ["NetworkTypes"]),
  library("Sources/API/ClientProtocol", base + ["AddressModel", "NetworkTypes"]),
  library("Sources/API/ClusterHealth", base + ["ClientProtocol"]),
  library("Sources/API/AdminJSON", base + ["ClientProtocol", "ClusterHealth", "JSONText"]),
  library("Sources/API/AddressDefinition", base + ["ClientProtocol", "JSONText", "NetworkTypes"]),
  library(
    "Sources/API/ClientServices", base + ["AddressDefinition", "ClientProtocol", "NetworkTypes"]),
  library("Sources/Addresses/AddressOwnership", base + ["NetworkTypes", "ClientProtocol"]),
  library("Sources/Addresses/GuardProtocol", base + ["AddressModel", "NetworkTypes"]),
  library("Sources/Addresses/GuardCore", base + ["AddressModel", "NetworkTypes", "GuardProtocol"]),
  library("Sources/Addresses/UnitSupervision", base + ["NetworkTypes", "GuardProtocol"]),
  library(
    "Sources/Addresses/AddressHosting",
    base + ["NetworkTypes", "ClientProtocol", "GuardProtocol", "AddressOwnership"]),
]

let ioTargets: [Target] = [
  .systemLibrary(name: "CYAML", path: "Sources/Base/CYAML", providers: [.apt(["libyaml-dev"])]),
  .systemLibrary(name: "CXattr", path: "Sources/Base/CXattr"),
  library("Sources/Base/DurableFiles", external: ["CXattr"]),
  .systemLibrary(
    name: "CNghttp2", path: "Sources/Base/CNghttp2", providers: [.apt(["libnghttp2-dev"])]),
  .target(name: "CProcess", path: "Sources/Base/CProcess"),
  library("Sources/Base/ProcessSupport", ["Determinism"], external: ["CProcess"]),
  library("Sources/Base/NameResolution", ["ProcessSupport"], external: nio),
  .target(
    name: "CBuildInfo", dependencies: ["CProcess"], path: "Sources/Base/CBuildInfo",
    cSettings: commit),
  .target(name: "CCrashReport", path: "Sources/Base/CCrashReport"),
  .target(name: "CHeap", path: "Sources/Base/CHeap", linkerSettings: [.linkedLibrary("jemalloc")]),
  library(
    "Sources/Storage/PosixStorage", base + ["DurableFiles", "WriteAheadLog"], external: system),
  .target(name: "CWebFiles", path: "Sources/API/CWebFiles"),
  library(
    "Sources/API/HTTPAPI",
    base + [
      "AddressDefinition", "AdminJSON", "NetworkTypes", "ClientConnections", "ClientProtocol",
      "ClientServices",
      "JSONText", "LoopEnvironment",
    ],
    external: nio + ["CWebFiles"], exclude: ["Dashboard", "OpenAPI/schemas.json"]),
  library("Sources/API/ClientConnections", ["ClientProtocol", "ClientServices"], external: nio),
  library("Sources/API/HTTP2Transport", base, external: nio + ["CNghttp2"]),
  library(
    "Sources/API/EtcdAPI",
    base + [
      "ClientConnections", "HTTP2Transport", "ClientProtocol", "ClientServices", "JSONText",
      "KeyValueStore",
      "LoopEnvironment",
    ],
    external: nio + crypto + ["CZlib"]),
  library(
    "Sources/API/KeyValueClient",
    base + [
      "AddressDefinition", "AdminJSON", "ClientProtocol", "JSONText", "NameResolution",
      "NetworkTypes", "ProcessSupport",
    ], external: http + tls),
  library("Sources/Addresses/LinuxNetwork", ["Determinism", "NetworkTypes", "ProcessSupport"]),
  library(
    "Sources/Addresses/AddressGuard",
    base + [
      "NetworkTypes", "GuardProtocol", "GuardCore", "UnitSupervision", "LinuxNetwork",
      "ProcessSupport",
      "ChildProcesses",
    ],
    external: ["CProcess"]),
  library(
    "Sources/Addresses/AddressRuntime",
    base + [
      "AddressHosting", "ChildProcesses", "ClientProtocol", "GuardProtocol", "LinuxNetwork",
      "NetworkTypes", "NodeRuntime", "PeerProtocol", "DurableFiles", "ProcessSupport",
    ], external: nio + tls + log + ["CProcess"]),
  library(
    "Sources/Server/PeerSockets",
    base + ["LoopEnvironment", "NameResolution", "NetworkTypes", "PeerProtocol"],
    external: nio + log),
  library(
    "Sources/Server/NodeRuntime",
    base + [
      "ClientProtocol", "EntryFormat", "RaftCore", "WriteAheadLog", "KeyValueStore", "PeerProtocol",
      "AddressOwnership", "Replica", "Backups", "ProcessSupport", "LoopEnvironment",
    ], external: nio + concurrency + log + ["CProcess"]),
  library(
    "Sources/Server/Credentials",
    [
      "BinaryCodec", "ClientConnections", "ClientProtocol", "ClientServices", "Determinism",
      "JSONText", "KeyValueStore", "LoopEnvironment",
    ],
    external: nio + crypto),
  library(
    "Sources/Server/HostProbes",
    base + ["ClientProtocol", "NameResolution", "NetworkTypes", "PosixStorage", "WriteAheadLog"],
    external: nio),
  library("Sources/Server/LoopEnvironment", ["ClientServices", "Determinism"], external: nio),
  library("Sources/Server/NodeConfig", base + ["JSONText", "NetworkTypes"], external: ["CYAML"]),
  library(
    "Sources/Server/Certificates", ["ProcessSupport", "DurableFiles", "LoopEnvironment"],
    external: certificates + tls + nio),
  library("Sources/Server/ChildProcesses", ["ProcessSupport"], external: ["CProcess"]),
  library(
    "Sources/Server/QuoinServer",
    base + [
      "AdminSupport", "Backups", "Certificates", "ChildProcesses", "ClientProtocol",
      "ClientServices", "ClusterBootstrap", "Credentials", "EntryFormat", "EtcdAPI",
      "GuardProtocol", "HTTPAPI", "JSONText", "KeyValueClient", "KeyValueStore", "LinuxNetwork",
      "LoopEnvironment", "NetworkTypes", "NodeConfig", "NodeRuntime", "PeerProtocol", "PeerSockets",
      "PosixStorage", "RaftCore", "Replica", "AddressOwnership", "WriteAheadLog", "AddressHosting",
      "AddressRuntime", "DurableFiles", "HostProbes", "ProcessSupport", "ClientConnections",
      "NameResolution",
    ], external: nio + tls + concurrency + log + ["CProcess"]),
  library(
    "Sources/Admin/AdminSupport", base + ["ClientProtocol", "CommandFailures"], external: system),
  library(
    "Sources/Admin/CommandOutput",
    base + ["AdminSupport", "ClientProtocol", "JSONText", "ProcessSupport"]),
  library(
    "Sources/Admin/ClusterBootstrap",
    base + [
      "AdminSupport", "Backups", "Certificates", "ClientProtocol", "Credentials", "KeyValueStore",
      "NetworkTypes", "NodeConfig", "PosixStorage", "Replica", "WriteAheadLog", "DurableFiles",
      "Epochs", "NameResolution", "ProcessSupport",
    ], external: system),
  library(
    "Sources/Admin/ClusterAdmin",
    base + [
      "AdminSupport", "GuardProtocol", "JSONText", "Certificates", "ChildProcesses",
      "ClientProtocol", "ClusterBootstrap", "KeyValueClient", "KeyValueStore", "LinuxNetwork",
      "NetworkTypes", "NodeConfig", "PosixStorage", "Replica", "WriteAheadLog", "AddressGuard",
      "UnitSupervision", "DurableFiles", "HostProbes", "Epochs", "NameResolution",
    ], external: nio + system + ["CProcess"]),
  library(
    "Sources/Admin/ClusterManifest",
    base + [
      "AddressDefinition", "AdminSupport", "ClientProtocol", "JSONText", "KeyValueClient",
      "KeyValueStore", "NetworkTypes", "NodeConfig",
    ]),
  library(
    "Sources/Admin/DataTransfer",
    base + ["AdminSupport", "ClientProtocol", "DurableFiles", "JSONText", "KeyValueClient"],
    external: system),
  library(
    "Sources/Admin/Benchmark", base + ["AdminSupport", "KeyValueClient"],
    external: nio + ["CProcess"]),
  library(
    "Sources/Admin/CommandSupervision",
    base + ["AdminSupport", "ChildProcesses", "ClientProtocol", "KeyValueClient"],
    external: nio + system),
  executable(
    "Sources/Commands/kvnode",
    base + [
      "ChildProcesses", "HTTPAPI", "JSONText", "ProcessSupport", "NodeConfig", "QuoinServer",
    ],
    external: nio + concurrency + log + ["CBuildInfo", "CCrashReport", "CProcess", "CHeap"]),
  executable(
    "Sources/Commands/kvctl",
    base + [
      "AdminJSON", "ClusterManifest", "AdminSupport", "Backups", "Certificates", "ChildProcesses",
      "ClientProtocol", "Benchmark", "CommandOutput",
      "ClusterAdmin", "ClusterBootstrap", "CommandSupervision", "DataTransfer", "JSONText",
      "KeyValueClient", "KeyValueStore", "ProcessSupport", "LinuxNetwork", "NetworkTypes",
      "NodeConfig", "DurableFiles",
      "PosixStorage", "WriteAheadLog", "Epochs",
    ], external: arguments + nio + system + ["CBuildInfo", "CCrashReport", "CProcess"]),
  executable(
    "Sources/Commands/vipguard", ["LinuxNetwork", "AddressGuard", "GuardCore", "NetworkTypes"],
    external: ["CBuildInfo"]),
]

// The fault-injection harness. Nothing in Sources imports it.
let harnessTargets: [Target] = [
  library("Jepsen-style/Sources/Exemptions"),
  library("Jepsen-style/Sources/Histories", ["JSONText"]),
  library("Jepsen-style/Sources/Properties", ["Histories"]),
  library("Jepsen-style/Sources/Faults", ["Determinism", "RaftTypes"]),
  library("Jepsen-style/Sources/SimulatedStorage", base + ["Faults", "WriteAheadLog"]),
  library(
    "Jepsen-style/Sources/SmallWorlds",
    base + [
      "RaftCore", "AddressOwnership", "ClientProtocol", "GuardCore", "GuardProtocol",
      "KeyValueStore", "NetworkTypes",
    ]),
  library(
    "Jepsen-style/Sources/SimulatedHosts",
    base + [
      "AddressHosting", "ClientProtocol", "GuardCore", "GuardProtocol", "NetworkTypes",
      "UnitSupervision", "AddressOwnership", "Exemptions",
    ]),
  library(
    "Jepsen-style/Sources/SimulatedWorld",
    base + [
      "ClientProtocol", "EntryFormat", "RaftCore", "WriteAheadLog", "KeyValueStore",
      "ClientServices", "PeerProtocol", "NetworkTypes", "AddressOwnership", "Replica", "Faults",
      "Histories", "Properties", "AddressHosting", "GuardProtocol", "SimulatedHosts", "Backups",
      "SimulatedStorage", "Exemptions", "CommandFailures", "Epochs", "ClusterHealth",
    ]),
  library(
    "Jepsen-style/Sources/ClusterHarness",
    ["RaftTypes", "EntryFormat", "WriteAheadLog", "PosixStorage"]),
  library(
    "Jepsen-style/Sources/LiveCluster",
    base + [
      "ClientProtocol", "EntryFormat", "JSONText", "WriteAheadLog", "PosixStorage", "Certificates",
      "KeyValueClient", "Faults", "Histories", "Properties", "Exemptions", "ClusterHarness",
    ], external: http + tls),
  library("Jepsen-style/Sources/Mutants"),
  library("Jepsen-style/Sources/SimulationJobs", ["Faults", "SimulatedWorld", "SmallWorlds"]),
  .executableTarget(
    name: "SimulationWorker", dependencies: ["Faults", "SimulatedWorld", "SimulationJobs"],
    path: "Jepsen-style/Sources/SimulationWorker", swiftSettings: settings,
    linkerSettings: linking(singleThreadedFlags)),
  .executableTarget(
    name: "faultlab",
    dependencies: [
      "Faults", "Histories", "LiveCluster", "Mutants", "Properties", "SimulatedWorld",
      "SimulationJobs", "SmallWorlds", "Exemptions",
    ] + arguments, path: "Jepsen-style/Sources/faultlab", swiftSettings: settings),
]

let testTargets: [Target] = [
  // Run by scripts/instructions.
  .executableTarget(
    name: "RequestCost",
    dependencies: (base + [
      "ClientProtocol", "KeyValueStore", "WriteAheadLog", "PeerProtocol", "RaftCore", "Replica",
      "HTTPAPI", "EtcdAPI", "ClientServices", "LoopEnvironment",
    ]).map { .target(name: $0) } + nio + embedded + arguments + system, path: "Tests/RequestCost",
    exclude: ["baseline.txt"], swiftSettings: settings),
  library("Tests/TestTraits"),
  tests("Tests/SourceRulesTests"),
  tests("Tests/NameResolutionTests", ["NameResolution"], external: nio),
  tests("Tests/BaseTypesTests", base + ["EntryFormat"]),
  tests("Tests/JSONTextTests", ["Determinism", "JSONText"]),
  tests("Tests/ClientProtocolTests", base + ["ClientProtocol", "ClusterHealth"]),
  tests("Tests/AddressDefinitionTests", base + ["AddressDefinition"]),
  tests(
    "Tests/ClusterManifestTests", base + ["AddressDefinition", "AdminSupport", "ClusterManifest"]),
  tests("Tests/RaftCoreTests", base + ["RaftCore"]),
  tests("Tests/WriteAheadLogTests", base + ["EntryFormat", "SimulatedStorage", "WriteAheadLog"]),
  tests(
    "Tests/KeyValueStoreTests",
    base + ["NetworkTypes", "EntryFormat", "ClientProtocol", "KeyValueStore"]),
  tests("Tests/PeerProtocolTests", base + ["NetworkTypes", "EntryFormat", "PeerProtocol"]),
  tests("Tests/NetworkTypesTests", ["Determinism", "NetworkTypes"]),
  tests(
    "Tests/AddressOwnershipTests", base + ["NetworkTypes", "ClientProtocol", "AddressOwnership"]),
  tests(
    "Tests/ClientServicesTests",
    base + ["ClientProtocol", "ClientServices", "KeyValueStore", "NetworkTypes"]),
  tests("Tests/GuardProtocolTests", base + ["AddressModel", "NetworkTypes", "GuardProtocol"]),
  tests("Tests/ChildProcessesTests", ["ChildProcesses"]),
  tests("Tests/DurableFilesTests", ["DurableFiles"]),
  tests("Tests/ProcessSupportTests", ["ProcessSupport"]),
  tests(
    "Tests/LinuxNetworkTests",
    [
      "Determinism", "NetworkTypes", "LinuxNetwork", "AddressGuard", "GuardCore", "SimulatedHosts",
      "ClusterHarness",
    ]),
  tests(
    "Tests/GuardCoreTests", base + ["AddressModel", "NetworkTypes", "GuardProtocol", "GuardCore"]),
  tests("Tests/UnitSupervisionTests", base + ["NetworkTypes", "GuardProtocol", "UnitSupervision"]),
  tests(
    "Tests/AddressHostingTests",
    base + [
      "NetworkTypes", "ClientProtocol", "GuardProtocol", "AddressOwnership", "AddressHosting",
    ]),
  tests(
    "Tests/AddressRuntimeTests",
    ["ClientProtocol", "Determinism", "NetworkTypes", "AddressHosting", "AddressRuntime"],
    external: nio + log),
  tests(
    "Tests/vipguardTests",
    base + [
      "NetworkTypes", "GuardProtocol", "LinuxNetwork", "AddressGuard", "vipguard", "ClusterHarness",
    ],
    external: ["CProcess"]),
  tests(
    "Tests/ReplicaTests",
    base + [
      "ClientProtocol", "KeyValueStore", "PeerProtocol", "RaftCore", "NetworkTypes",
      "AddressOwnership",
      "Replica", "ClientServices", "WriteAheadLog", "ClusterHealth",
    ]),
  tests("Tests/NodeConfigTests", ["NetworkTypes", "NodeConfig"]),
  tests(
    "Tests/CredentialsTests",
    base + ["ClientProtocol", "ClientServices", "KeyValueStore", "Credentials"], external: nio),
  tests("Tests/PosixStorageTests", base + ["WriteAheadLog", "PosixStorage"]),
  tests(
    "Tests/BackupsTests",
    base + [
      "ClientProtocol", "KeyValueStore", "WriteAheadLog", "Replica", "Backups", "PosixStorage",
      "SimulatedStorage",
    ]),
  tests(
    "Tests/PeerSocketsTests", base + ["PeerProtocol", "PeerSockets", "Certificates"],
    external: nio + log),
  tests("Tests/CertificatesTests", ["Certificates"], external: certificates + nio + tls + embedded),
  tests(
    "Tests/HTTPAPITests",
    base + [
      "ClientProtocol", "ClientServices", "JSONText", "KeyValueStore", "HTTPAPI", "LoopEnvironment",
      "ClientConnections",
    ],
    external: http + embedded),
  tests(
    "Tests/EtcdAPITests",
    base + [
      "ClientProtocol", "ClientServices", "JSONText", "KeyValueStore", "EtcdAPI", "LoopEnvironment",
      "ClientConnections",
    ], external: embedded + http2),
  library(
    "Tests/ServedStore", base + ["ClientProtocol", "KeyValueStore", "HTTPAPI"], external: nio),
  tests(
    "Tests/KeyValueClientTests", base + ["ClientProtocol", "KeyValueClient", "ServedStore"],
    external: http + embedded),
  tests(
    "Tests/kvctlTests",
    base + [
      "ClientProtocol", "EntryFormat", "WriteAheadLog", "KeyValueStore", "NetworkTypes",
      "PosixStorage", "KeyValueClient", "kvctl", "ServedStore", "ChildProcesses", "Certificates",
      "JSONText", "ClusterAdmin", "ClusterBootstrap", "DataTransfer", "NodeConfig", "Benchmark",
      "CommandSupervision", "AdminSupport", "CommandOutput", "AddressDefinition",
      "ClusterManifest", "Epochs",
    ], external: arguments),
  tests(
    "Tests/NodeRuntimeTests",
    base + [
      "ClientProtocol", "KeyValueStore", "RaftCore", "WriteAheadLog", "Replica", "PosixStorage",
      "NodeRuntime", "AddressOwnership",
    ], external: concurrency + log + embedded),
  tests(
    "Tests/QuoinServerTests",
    base + [
      "ClientProtocol", "RaftCore", "NetworkTypes", "AddressOwnership", "GuardProtocol", "Replica",
      "HTTPAPI", "QuoinServer", "Certificates", "KeyValueClient", "NodeConfig", "NodeRuntime",
      "ClusterBootstrap", "AddressHosting", "AddressRuntime", "ClusterHarness", "PosixStorage",
    ], external: nio + log + embedded),
  tests(
    "Tests/ConformanceTests",
    ["Certificates", "ClusterHarness", "EtcdAPI", "HTTPAPI", "JSONText", "QuoinServer"],
    external: http2 + tls + concurrency + log + [.product(name: "NIOHTTP1", package: "swift-nio")]),
  tests("Tests/kvnodeTests", ["kvnode", "QuoinServer"], external: log),
  tests(
    "Tests/EndToEndTests",
    base + [
      "ClientProtocol", "JSONText", "WriteAheadLog", "PosixStorage", "KeyValueClient", "Histories",
      "Properties", "HTTPAPI", "EtcdAPI", "kvnode", "kvctl", "Certificates", "ClusterHarness",
    ]),
  tests("Tests/RequestCostTests", ["RequestCost"]),
  example("greeting", ["KeyValueClient"]),
  example("together", ["KeyValueClient"]),
  example("embedded", ["KeyValueClient", "QuoinServer"]),
  example("election", ["Determinism", "RaftCore", "RaftTypes"]),
  example("journal", ["PosixStorage", "RaftTypes", "WriteAheadLog"]),
  example("history", ["ClientProtocol", "KeyValueStore", "RaftTypes"]),
  tests("Jepsen-style/Tests/HistoriesTests", ["Determinism", "Histories"]),
  tests(
    "Jepsen-style/Tests/LiveClusterTests",
    base + [
      "ClientProtocol", "Faults", "Histories", "Properties", "LiveCluster", "kvnode", "faultlab",
      "KeyValueClient", "Exemptions", "ClusterHarness",
    ], external: arguments),
  tests(
    "Jepsen-style/Tests/SimulatedWorldTests",
    base + [
      "ClientProtocol", "WriteAheadLog", "Faults", "Histories", "Properties", "SimulatedWorld",
      "Replica", "SimulatedStorage", "Exemptions", "RaftCore",
    ]),
  tests("Jepsen-style/Tests/MutantsTests", ["Mutants"]),
  tests(
    "Jepsen-style/Tests/faultlabTests", ["Faults", "SimulatedWorld", "SimulationJobs", "faultlab"]),
  tests("Jepsen-style/Tests/SmallWorldsTests", ["SmallWorlds"]),
  tests("Jepsen-style/Tests/StateMachineSimulationTests", base + ["Faults", "SimulatedWorld"]),
  tests("Jepsen-style/Tests/PropertiesTests", ["Determinism", "Histories", "Properties"]),
]

// These import modules as testable, which a plain release build does not allow.
let testableTargets: [Target] =
  [
    // Run by scripts/bench/compare-etcd.
    executable(
      "Tests/ReplicaLoad",
      base + ["ProcessSupport", "ClientProtocol", "ClientServices", "NodeRuntime", "QuoinServer"],
      external: nio + log + arguments + ["CHeap", "CProcess"]),
    library(
      "Tests/FuzzTargets",
      base + [
        "Certificates", "ClientProtocol", "EtcdAPI", "GuardProtocol", "HTTPAPI", "JSONText",
        "KeyValueStore", "LinuxNetwork", "PeerProtocol", "ServedStore", "WriteAheadLog",
        "AdminSupport", "ClusterManifest",
      ], external: nio + embedded),
    .testTarget(
      name: "FuzzCorpusTests", dependencies: ["FuzzTargets"], exclude: ["Corpus"],
      swiftSettings: settings),
  ]
  + (isFuzzing
    ? [
      .executableTarget(
        name: "Fuzzer", dependencies: ["FuzzTargets"], path: "Tests/Fuzzer",
        swiftSettings: settings, linkerSettings: [.unsafeFlags(fuzzerFlags)])
    ] : [])

// A deterministic module depends only on deterministic modules.
for target in deterministicTargets {
  for dependency in target.dependencies {
    precondition(
      deterministicTargets.contains { $0.name == localName(of: dependency) },
      "\(target.name) is deterministic, so it cannot depend on \(dependency)")
  }
}

// MARK: The package

let wanted = words(in: "QUOIN_TARGETS")
let allTargets =
  deterministicTargets + ioTargets + harnessTargets + testTargets
  + (isTestable ? testableTargets : [])

// SwiftPM recompiles a module only when a direct dependency changes. But the module's code also has
// the layouts of types from indirect ones, and would go on using the old offsets.
for target in allTargets {
  let direct = target.dependencies.compactMap(localName)
  let indirect = select(direct, from: allTargets).map(\.name).filter { !direct.contains($0) }
  target.dependencies += indirect.map { .target(name: $0) }
}

let package = Package(
  name: "quoin",
  products: !wanted.isEmpty
    ? []
    : [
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
      // Further modules that Tests/Benchmarks measures.
      .library(name: "Parts", targets: ["JSONText", "PeerProtocol", "PosixStorage"]),
      .executable(name: "kvnode", targets: ["kvnode"]),
      .executable(name: "kvctl", targets: ["kvctl"]),
      .executable(name: "vipguard", targets: ["vipguard"]),
      .executable(name: "faultlab", targets: ["faultlab"]),
      .executable(name: "SimulationWorker", targets: ["SimulationWorker"]),
      .library(
        name: "FaultHarness",
        targets: ["Faults", "Histories", "Properties", "SimulatedWorld"]),
    ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.0"),
    .package(url: "https://github.com/apple/swift-crypto", from: "4.5.0"),
    .package(url: "https://github.com/apple/swift-certificates", from: "1.21.0"),
    .package(url: "https://github.com/apple/swift-asn1", from: "1.7.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
    .package(url: "https://github.com/apple/swift-system", from: "1.8.0"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
    // Only tests use this one.
    .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
  ],
  targets: wanted.isEmpty ? allTargets : select(wanted, from: allTargets)
)

// MARK: Helpers

func library(
  _ path: String, _ modules: [String] = [], external: [Target.Dependency] = [],
  exclude: [String] = []
) -> Target {
  .target(
    name: moduleName(at: path), dependencies: modules.map { .target(name: $0) } + external,
    path: path, exclude: exclude, swiftSettings: swiftSettings(at: path))
}

func executable(_ path: String, _ modules: [String], external: [Target.Dependency]) -> Target {
  .executableTarget(
    name: moduleName(at: path), dependencies: modules.map { .target(name: $0) } + external,
    path: path, swiftSettings: swiftSettings(at: path),
    linkerSettings: linking(path.hasPrefix("Sources/Commands/") ? portableFlags : []))
}

func tests(_ path: String, _ modules: [String] = [], external: [Target.Dependency] = []) -> Target {
  let name = moduleName(at: path)
  return .testTarget(
    name: name, dependencies: (modules + ["TestTraits"]).map { .target(name: $0) } + external,
    path: path,
    swiftSettings: settings + (optimizedTests.contains(name) ? [] : unoptimized))
}

/// A program of docs/guides/LIBRARIES.md, compiled without the project's settings, as a reader
/// would. The suffix avoids a clash with the package in Tests/Examples, which depends on this one.
func example(_ name: String, _ modules: [String]) -> Target {
  .executableTarget(
    name: "\(name)Example", dependencies: modules.map { .target(name: $0) },
    path: "Tests/Examples/Sources/\(name)")
}

/// A package that depends on this one gets no unsafe flags, and so optimizes every module.
func swiftSettings(at path: String) -> [SwiftSetting] {
  settings + (isTestable && coldModules.contains(moduleName(at: path)) ? unoptimized : [])
}

func moduleName(at path: String) -> String { String(path.split(separator: "/").last ?? "") }

/// Nil for a product of another package.
func localName(of dependency: Target.Dependency) -> String? {
  switch dependency {
  case .targetItem(let name, _), .byNameItem(let name, _): name
  default: nil
  }
}

/// The named targets, and all that they depend on.
func select(_ names: [String], from allTargets: [Target]) -> [Target] {
  var needed = Set<String>()
  var pending = names
  while let name = pending.popLast() {
    guard needed.insert(name).inserted else { continue }
    pending += allTargets.first { $0.name == name }?.dependencies.compactMap(localName) ?? []
  }
  return allTargets.filter { needed.contains($0.name) }
}

/// Foundation's static archives need these libraries, but do not declare them.
func linking(_ flags: [String]) -> [LinkerSetting] {
  let runtime = [
    "-static-stdlib", "-use-ld=lld", "-l_FoundationCShims", "-l_FoundationCollections",
    "-lswiftSynchronization", "-lstdc++",
  ]
  return hasStaticRuntime ? [.unsafeFlags(runtime + flags)] : []
}

func words(in variable: String) -> [String] {
  Context.environment[variable]?.split(separator: " ").map(String.init) ?? []
}
