/** Adds the real object stores to an `Env`. The code of a store is loaded by its first call. */
import type { Env } from "../../env.js"
import type { ObjectStore, ObjectStoreSettings } from "../../objects.js"

export const withObjects = (env: Env): Env => ({ ...env, objects: { open: (settings) => openLazily(env, settings) } })

async function load(env: Env, settings: ObjectStoreSettings): Promise<ObjectStore> {
  if (settings.kind === "s3") return new (await import("./s3-store.js")).S3Store(settings, env.log)
  const [{ DirectoryStore }, { rmdir }] = await Promise.all([
    import("./directory-store.js"),
    import("node:fs/promises"),
  ])
  return new DirectoryStore(settings.path, env, rmdir)
}

function openLazily(env: Env, settings: ObjectStoreSettings): ObjectStore {
  let loading: Promise<ObjectStore> | undefined
  const store = () => (loading ??= load(env, settings))
  return {
    name: settings.kind === "s3" ? `s3://${settings.bucket}` : settings.path,
    mayIgnoreConditions: settings.kind === "s3",
    put: async (key, source, signal) => (await store()).put(key, source, signal),
    get: async (key, position, target, signal) => (await store()).get(key, position, target, signal),
    size: async (key) => (await store()).size(key),
    delete: async (key) => (await store()).delete(key),
    list: async (prefix, after) => (await store()).list(prefix, after),
    abortUploads: async (prefix) => (await store()).abortUploads(prefix),
    close: () =>
      void store().then(
        (loaded) => loaded.close(),
        () => {},
      ),
  }
}
