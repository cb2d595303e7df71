"""The life of one answer: admission, its turn, its frames, its end."""
