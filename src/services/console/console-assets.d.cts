/**
 * Declares the module that the build writes: the files of the web app by their paths, as gzip in base64.
 *
 * They are not in `required-packages.cts`, because bundles of the client would include them.
 */
declare const assets: Readonly<Record<string, { readonly type: string; readonly gzip: string }>>
export = assets
