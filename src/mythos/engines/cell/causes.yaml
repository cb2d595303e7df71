# Why a server ended, by patterns in what it printed. The first that fits is taken.
- code: out_of_memory
  says: it ran out of memory
  printed: [out of memory, OutOfMemory, MemoryError, bad_alloc, "(can't|cannot|failed to|unable to) allocate"]
- code: out_of_memory
  says: too little memory is left for its KV cache
  printed: [larger than the available KV cache, No available memory for the cache, is less than desired]
- code: out_of_memory
  says: its scratch space is full
  printed: [No space left on device]
- code: bad_recipe
  says: it does not take one of its arguments
  printed:
    - unrecognized arguments
    - "error: (invalid )?argument"
    - error while handling argument
    - No such option
    - invalid (tool call|reasoning) parser
- code: bad_recipe
  says: the cell could not be built, or its program not be run
  printed: ["^(bwrap|setpriv|/usr/bin/env): "]
- code: cannot_load
  says: the context is longer than the model's
  printed: [greater than the derived max_model_len]
- code: cannot_load
  says: the model needs code of its own, which the recipe does not allow
  printed: [contains custom code]
- code: cannot_load
  says: it does not know the model's architecture
  printed:
    - unknown model architecture
    - are not supported for now
    - does not recognize this architecture
    - Unrecognized (model|configuration)
- code: cannot_load
  says: it does not support the model's quantisation here
  printed: [Unknown quantization, "quantization .{0,60}not supported"]
- code: cannot_load
  says: a file of the model is missing
  printed: [Invalid repository ID or local directory, Cannot find any model weights, no file named, failed to open GGUF]
- code: cannot_load
  says: the model's files are incomplete, or do not fit each other
  printed:
    - (error loading|failed to load) model
    - SafetensorError
    - size mismatch|mismatched_sizes|were not initialized|Attempted to load weight
    - not a valid JSON
- code: bad_recipe
  says: it found no device to run on
  printed: [Failed to infer device type, no CUDA-capable device, Found no NVIDIA driver]
- code: bad_recipe
  says: a library is not among its files
  printed: [error while loading shared libraries, "(^|\\) )(ModuleNotFound|Import)Error: "]
