"""Records the playground's first lesson as a GIF, with one frame for each event."""
import io

from PIL import Image

from kit.scenes import Stage

SIZE = (1100, 720)
QUESTION_MS = 2000
EVENT_MS = 900
ANSWER_MS = 5000
FRAMES_MAX = 40


def capture(stage: Stage) -> Image.Image:
    stage.settle()
    return Image.open(io.BytesIO(stage.page.screenshot())).convert("RGB")


def record(stage: Stage, path: str) -> None:
    stage.go("playground")
    stage.see("playground.explanation")
    stage.click("playground.present")
    answer = stage.at("playground.explanation").first
    answer.wait_for(state="hidden")
    frames = [capture(stage)]
    while not answer.is_visible():
        assert len(frames) < FRAMES_MAX, "The lesson does not reach its answer."
        stage.press("PageDown")
        frames.append(capture(stage))
    # With one palette and no dithering, each frame stores only the pixels that changed.
    palette = frames[-1].quantize(255, Image.Quantize.MAXCOVERAGE)
    first, *rest = [frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames]
    durations = [QUESTION_MS, *[EVENT_MS] * (len(frames) - 2), ANSWER_MS]
    first.save(path, save_all=True, append_images=rest, duration=durations, loop=0, optimize=True)
