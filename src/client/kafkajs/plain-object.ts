/**
 * Gives an instance of a class the form of kafkajs's objects: each method is an own property that needs no `this`.
 *
 * So programs can copy the object, take it apart and wrap it. A replaced method does not change what the others call.
 */
type Method = (...args: unknown[]) => unknown

/** Runs each call of a method of the class. */
export type AroundCall = (name: string, call: () => unknown) => unknown

export function plainObject<T extends { readonly events: object; readonly on: unknown }>(
  instance: T,
  around: AroundCall = (_, call) => call(),
): T {
  const prototype: object = Object.getPrototypeOf(instance)
  const methods = instance as unknown as Record<string, Method>
  // The prototype is there for `instanceof`.
  const plain = Object.assign(Object.create(prototype), { events: instance.events, on: instance.on })
  for (const name of Object.getOwnPropertyNames(prototype))
    if (name !== "constructor") plain[name] = (...args: unknown[]) => around(name, () => methods[name]!(...args))
  return plain
}
