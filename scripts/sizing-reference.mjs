// Generates the manual's section about sizing from the rules and the costs of `ottla cluster size`.
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "./prepare.mjs"

/** The rows of the manual's table. Other options have their defaults. */
const loadOptions = ["in", "groups", "retention", "disk"]
const typicalLoads = [
  ["1MB/s", "2", "7d", "2TB"],
  ["20MB/s", "3", "7d", "8TB"],
  ["100MB/s", "3", "3d", "16TB"],
  ["500MB/s", "10", "6h", "8TB"],
  ["1GB/s", "1", "4h", "16TB"],
  ["1GB/s", "5", "7d", "48TB"],
]

const page = "docs/reference/sizing.md"
const read = (path) => readFileSync(join(root, path), "utf8")

/** Returns the text of each file by its path. The arguments are the helpers of `reference.mjs`. */
export async function sizingFiles({ built, generated, table, code }) {
  const { withSection } = await built("../verify/harness/page.js")
  const { defaultFlags, requirementsOf, sizeFlags } = await built("programs/cli/cluster/size-flags.js")
  const { diskModel } = await built("programs/cli/cluster/disk-operations.js")
  const { rules, sizeCluster, testedSize } = await built("programs/cli/cluster/sizing.js")
  const { bitRateText, bytesText, countText, percentText, rateText } = await built(
    "programs/cli/cluster/sizing-text.js",
  )
  const { measuredCosts } = await built("programs/cli/cluster/measured-costs.js")
  const loadRow = (texts) => {
    const given = Object.fromEntries(loadOptions.map((name, index) => [name, sizeFlags[name].parse(texts[index])]))
    const sizing = sizeCluster(requirementsOf({ ...defaultFlags(), ...given }), measuredCosts)
    const { machines, brokers, controllers, partitions, perMachine } = sizing
    return [
      ...texts,
      ...[machines, brokers, controllers, partitions].map(countText),
      bitRateText(Math.max(perMachine.networkInRate, perMachine.networkOutRate)),
      bytesText(perMachine.memoryBytes),
      sizing.decidedBy,
    ]
  }
  const results = ["machines", "brokers", "controllers", "partitions", "network", "memory", "decided by"]
  const option = (flag, name) => code(`${flag} ${sizeFlags[name].default}`)
  const section = `${generated("src/programs/cli/cluster/sizing.ts")}

\`\`\`sh
ottla cluster size --in 1GB/s --groups 5 --retention 7d --replicas 3 --disk 48TB
ottla cluster size --in 175MB/s --disk 48TB --compression zstd --batch-size 87KB --batch-validation header
\`\`\`

The command needs no cluster. It prints each number with its arithmetic. \`--in\` is what all producers send, after compression. \`--disk\`, \`--disk-speed\`, \`--disk-operations\`, \`--network\` and \`--cores\` describe one machine. A machine runs as many [brokers](clusters.md#one-broker-per-core) as its load needs, and they share its disks and its network.

The table uses the defaults: ${option("--replicas", "replicas")}, ${option("--record-size", "recordSize")}, ${option("--batch-size", "batchSize")}, ${option("--compression", "compression")}, ${option("--batch-validation", "batchValidation")}, ${option("--cores", "cores")}, ${option("--network", "network")}, ${option("--disk-speed", "diskSpeed")}, ${option("--disk-operations", "diskOperations")}, no TLS. Network is the traffic of one machine, without room for peaks. Memory is the minimum of one machine.

${table([...loadOptions.map((name) => code(`--${name}`)), ...results], typicalLoads.map(loadRow))}

The resource that needs the most machines decides:

- **Disk space** holds all replicas for the retention time. ${option("--free-disk", "freeDisk")} of each disk stays free.
- **Disk speed, disk operations, network and CPU** are used up to ${percentText(rules.utilizationMax)}. The rest is for peaks and for replicas that catch up. On a busy disk, a replica writes batches below ${diskModel.largeBatchBytes / 1024} KiB twice, to the journal and to the segment, and larger ones once. Each follower and each group reads every record once, from memory.
- **Disk operations** are one for each ${diskModel.operationBytes / 1024} KiB that is written. Each large batch adds ${diskModel.operationsPerSync} for its sync. With small batches, each broker adds up to ${countText(diskModel.roundsPerSecondMax)} per second for its journal, and ${diskModel.operationsPerActiveReplica} for each active replica at a checkpoint. It makes a checkpoint after ${diskModel.checkpointBytes / 2 ** 20} MiB or ${diskModel.checkpointSecondsMax} s. These numbers are a model and were not measured.
- **Placement** needs a machine for each replica and each rack, and ${rules.controllers} machines for the controllers if there is more than one replica.

One machine is added, so that the others can do the work of a lost one. Disks that can take one replica of every partition do not need it. With \`--racks 3 --reserve rack\`, the other racks can do the work of a lost rack; they get no disk space for its replicas.

A partition gets at most ${rateText(rules.partitionRateMax)} and ${bytesText(rules.partitionBytesMax)}, and at most ${percentText(rules.partitionDiskShareMax)} of \`--disk\`. A group with more members than partitions needs more: \`--partitions\` sets a minimum. Memory includes each broker with its full caches (\`ottla.hot.cache.bytes\`, \`ottla.frame.buffer.pool.bytes\`, indexes), and a page cache for ${rules.pageCacheSeconds} s of writes. Stored bytes [add little](../../bench/RESULTS.md#age). From ${rules.largeClusterMachines} machines on, there are ${rules.largeClusterControllers} controllers.

[The costs](#measured-costs) were [measured](../../bench/RESULTS.md#broker) on busy brokers, with large batches unless the table says otherwise. They differ by up to a factor of two between processors. The compressed records are JSON that shrinks to a third with lz4 and snappy, and to a fifth with zstd and gzip. Producers with many partitions and little traffic send batches far below their \`batch.size\`, and consumers that wait for each record cost more too, so test with your own clients. A follower costs half of the difference between three replicas and one, and is assumed to have the extra cost of batches of 16 KB if batches are small. With [\`--batch-validation header\`](compression.md#trust-the-producers), leaders have no cost for decompression. The cost of a further broker comes from [nodes with eight brokers and with one](performance.md#large-compressed-batches). The replicas ran on one host, where sending costs less than on a network. The command warns above ${testedSize.brokers} brokers or ${countText(testedSize.partitions)} partitions, the largest cluster that was [simulated](../internals/verification.md#large-cluster).`
  return { [page]: withSection(read(page), "Size a cluster", section) }
}
