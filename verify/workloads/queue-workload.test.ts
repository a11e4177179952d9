import { before } from "node:test"
import { prepareCompression } from "../../src/protocol/compression/compression.js"
import { queueWorkload } from "./queue-workload.js"
import { workloadConformance } from "./workload.conformance.js"

before(() => prepareCompression())

workloadConformance("queue", queueWorkload, { good: 2 })
