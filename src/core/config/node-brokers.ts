/** Defines the setting for the number of brokers of a node, and how their ids and ports follow from the node's. */
export const brokersSetting = "ottla.node.brokers"
/** Difference between the ids of two brokers of a node, so that nodes can have the ids 1, 2, 3. */
export const brokerIdStride = 1000
/** Difference between the ports of two brokers of a node. */
export const brokerPortStride = 10

export const brokerCountAdvice = "give a number from 1 to 64, or auto"

/** Undefined: the text is invalid. */
export function parseBrokerCount(text: string): number | "auto" | undefined {
  if (text === "auto") return text
  return /^[1-9]\d?$/.test(text) ? Number(text) : undefined
}

/** Whether one node can have brokers with both ids. */
export const mayShareNode = (a: number, b: number): boolean => (a - b) % brokerIdStride === 0

/** The default of `ottla.machine.id` for a node with several brokers. */
export const defaultMachineId = (nodeId: number): string => `machine-${nodeId}`
