import { workloads } from "../simulate/seeds.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("operations", workloads.find(({ name }) => name === "operations")!, { good: 8 })
