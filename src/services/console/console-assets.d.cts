/** Declares the module that the build writes: the files of the web app by their paths, as gzip in base64. */
declare const assets: Readonly<Record<string, { readonly type: string; readonly gzip: string }>>
export = assets
