/**
 * IntroduceNode: returns the id of the node at an address and its cluster. Only Ottla has it.
 *
 * Nodes send it when they start, to find their cluster, and to detect a wrong cluster or a copied disk. Controllers
 * respond to it on their controller listeners, also if they belong to no cluster yet.
 */
import { array, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

export const introduceNode = api({
  name: "IntroduceNode",
  key: 20_001,
  versions: "0",
  flexible: "0+",
  listeners: ["controller"],
  request: {
    nodeId: int32(),
  },
  response: {
    nodeId: int32(),
    // of the directory with the metadata log
    directoryId: uuid(),
    // new at each start of the process
    processId: uuid(),
    // null: the node belongs to no cluster yet
    clusterId: string({ nullableVersions: "0+", default: null }),
    // the servers in its settings, as host:port in order; empty if it belongs to a cluster
    bootstrapServers: array(string()),
    // state of the quorum as this node knows it, if it belongs to a cluster
    epoch: int32({ taggedVersions: "0+", tag: 10_000, default: -1 }),
    // of the metadata log
    highWatermark: int64({ taggedVersions: "0+", tag: 10_001, default: -1 }),
    voters: array(int32(), { taggedVersions: "0+", tag: 10_002 }),
    // offset of the record that names the voters
    votersOffset: int64({ taggedVersions: "0+", tag: 10_003, default: -1 }),
  },
})
