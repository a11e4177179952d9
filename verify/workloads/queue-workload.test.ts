import { queueWorkload } from "./queue-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("queue", queueWorkload, { good: 2 })
