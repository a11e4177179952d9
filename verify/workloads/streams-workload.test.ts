import { before } from "node:test"
import { prepareCompression } from "../../src/protocol/compression/compression.js"
import { streamsWorkload } from "./streams-workload.js"
import { workloadConformance } from "./workload.conformance.js"

before(() => prepareCompression())

workloadConformance("streams", streamsWorkload, { good: 4 })
