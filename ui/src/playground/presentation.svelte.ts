// Full screen for the playground: no navigation, and larger type.
export const presentation = $state({ on: false });

export function present(on: boolean): void {
  presentation.on = on;
  const request = on
    ? document.documentElement.requestFullscreen?.()
    : document.fullscreenElement && document.exitFullscreen();
  // If the host refuses full screen, the presentation fills the window.
  void Promise.resolve(request).catch(() => undefined);
}
