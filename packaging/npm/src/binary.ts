// Finds the `onceoverd` executable.

const PLATFORM_PACKAGE = `onceover-${process.platform}-${process.arch}`;
const FILE = process.platform === 'win32' ? 'onceoverd.exe' : 'onceoverd';

/** Returns the path of the executable in the platform package. */
export function packagedBinary(): string {
  try {
    return require.resolve(`${PLATFORM_PACKAGE}/bin/${FILE}`);
  } catch (cause) {
    throw new Error(
      `Cannot find onceoverd, because the package ${PLATFORM_PACKAGE} is not installed. ` +
        'Run `make package-npm` in the Onceover repository on this platform, and install both tarballs.',
      { cause },
    );
  }
}

/** Explains why the operating system could not run the executable. */
export function spawnError(binary: string, cause: NodeJS.ErrnoException): Error {
  const reasons: Record<string, string> = {
    // Linux reports a missing dynamic loader, as on Alpine, with the same code as a missing file.
    ENOENT: `the file does not exist${process.platform === 'linux' ? ', or this system does not have glibc' : ''}`,
    EACCES: 'the file is not executable',
  };
  return new Error(`Cannot run ${binary}: ${reasons[cause.code ?? ''] ?? cause.message}.`, { cause });
}
