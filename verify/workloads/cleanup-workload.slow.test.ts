import { workloads } from "../simulate/seeds.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("cleanup", workloads.find(({ name }) => name === "cleanup")!, { good: 6 })
