/** Defines how a node learns the limits of its process and its container, and their use. */

/** Undefined: the platform does not tell, or has no such limit. */
export interface ResourceFigures {
  /** Of the whole process. */
  readonly descriptors: number | undefined
  /** Of the whole process. The limit is that of the container, or else the memory of the machine. */
  readonly memoryBytes: number | undefined
  /** Of this thread. */
  readonly heapBytes: number | undefined
}

export interface Resources {
  readonly limits: ResourceFigures
  /** The number of nodes in this process, which share its descriptors and memory. */
  readonly nodes: number
  /** Also works when no descriptor is free. */
  used(): ResourceFigures
  /** The heap after the last full collection, so without garbage. */
  retainedHeapBytes?(): number
}
