#!/usr/bin/env bash
# Runs Chromium without the pop-ups of its address bar, which take each window most of a second to prepare. A second
# --disable-features would replace Playwright's, so this adds to that one.
exec "$TEST_CHROMIUM" "${@/#--disable-features=/--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,}"
