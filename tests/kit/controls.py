"""Operates the UI's styled controls."""


def choose(page, testid, value):
    """Picks the option with this value in a drop-down list."""
    page.get_by_test_id(testid).click()
    options = page.get_by_test_id(f"{testid}.options")
    options.locator(f'[data-option="{value}"]').click()
    options.wait_for(state="hidden")
