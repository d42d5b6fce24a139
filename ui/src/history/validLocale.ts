// Import this before uPlot, which throws while loading if the browser's language is not a valid tag. Linux browsers and WebKitGTK
// report "C" or "en-US@posix" when no locale is set.
try {
  Intl.getCanonicalLocales(navigator.language);
} catch {
  Object.defineProperty(navigator, 'language', { value: 'en-US', configurable: true });
}
