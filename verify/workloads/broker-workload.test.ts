import { brokerWorkload } from "./broker-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("broker", brokerWorkload, { good: 4, lying: 6 })
