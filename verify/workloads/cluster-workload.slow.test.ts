import { clusterWorkload, lastingWorkload } from "./cluster-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("cluster", clusterWorkload, { good: 4, lying: 8 })
workloadConformance("lasting", lastingWorkload, { good: 10 })
