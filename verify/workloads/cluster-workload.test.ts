import { clusterWorkload } from "./cluster-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("cluster", clusterWorkload, { good: 4, lying: 8 })
